/** What the console's pages of groups show of a share group. */
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { startWithApi } from '../../processes/api/api_client.ts';
import { CommandRunner } from '../../processes/commands/command_runner.ts';
import { buildIfOutdated } from '../../project/built_program.ts';
import { ConsolePage, skip } from './console_page.ts';

test('a share group has start offsets and its own settings, and can be deleted but not reset', { skip }, async () => {
  buildIfOutdated();
  const overrides = { 'offsets.topic.num.partitions': 1, 'share.coordinator.state.topic.num.partitions': 1 };
  const { broker, api } = await startWithApi({ overrides });
  await using resources = new AsyncDisposableStack();
  resources.use(broker);
  const user = new CommandRunner(`127.0.0.1:${broker.port}`);
  await user.expect('topic create jobs');
  await user.expect('share reset workers -t jobs --to-earliest --yes');
  await user.expect('group alter workers --set millrace.share.backoff.ms=100');
  const ui = resources.use(await ConsolePage.open(api.url));

  await ui.visit('groups', 'topics and backlog are on its page');
  await ui.follow('workers');
  await ui.row('jobs', '0');
  await ui.see('Start offset');
  equal(await ui.page.getByRole('button', { name: 'Reset' }).count(), 0);
  await ui.checkAccessible();
  await ui.visit('group?id=workers&tab=members', 'Start a share consumer');
  await ui.visit('group?id=workers&tab=settings', 'errors.deadletterqueue.topic.name', 'millrace.share.backoff.ms');
  await ui.press('Delete group');
  await ui.see('share.auto.offset.reset says');
  await ui.finish('Delete');
  await user.expect('share list', /^No share groups/);
  deepEqual(ui.faults, []);
});
