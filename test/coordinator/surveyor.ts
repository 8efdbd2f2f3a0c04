import type { Coordinators } from '../../src/coordinator/coordinators.ts';
import type { SurveyPage, SurveyRequest } from '../../src/coordinator/survey.ts';

/** Stands in for the HTTP thread. */
export class Surveyor {
  readonly pages: SurveyPage[] = [];
  /** Whether the mailbox drops pages. */
  isFull = false;
  #receiver: (request: SurveyRequest) => void = () => {};
  #id = 0;

  listenTo(coordinators: Coordinators): void {
    coordinators.serveSurveys({
      isConnected: true,
      send: (_subject, page) => !this.isFull && this.pages.push(structuredClone(page) as SurveyPage) > 0,
      receive: (_subject, receiver) => void (this.#receiver = receiver as (request: SurveyRequest) => void),
    });
  }

  /** The pages come with the next turns. */
  ask(space = 50_000): void {
    this.pages.length = 0;
    this.#receiver({ id: ++this.#id, space });
  }
}
