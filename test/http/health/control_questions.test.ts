import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { ControlQuestions } from '../../../src/http/health/control_questions.ts';
import { ManualClock } from '../manual_clock.ts';

test('a silent control gets a bounded number of questions, and its late answer goes to no later one', async () => {
  const clock = new ManualClock();
  const questions = new ControlQuestions<string>(clock, 1000);
  const sent: number[] = [];
  const ask = () => questions.ask((number) => sent.push(number) > 0);
  const unanswered = Array.from({ length: 100 }, ask);
  equal(sent.length, 64);
  clock.pass(1000);
  deepEqual(new Set(await Promise.all(unanswered)), new Set([null]));
  const later = ask();
  questions.answer(sent[0]!, 'late');
  questions.answer(sent.at(-1)!, 'own');
  equal(await later, 'own');
});
