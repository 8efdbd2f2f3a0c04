import { ActiveController } from '../../../src/control/active_controller.ts';
import { ControllerLink } from '../../../src/control/requests/controller_link.ts';
import { BrokerRequests } from '../../../src/controller/broker_requests.ts';
import { Decisions } from '../../../src/controller/decisions.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { bugIn, replaceMethod, type PlantedBug } from './planted_bug.ts';

const clusterBug = bugIn('cluster');

/** Mistakes between the nodes of a cluster. */
export const clusterBugs: readonly PlantedBug[] = [
  clusterBug('forwarded-change-refused', 27, 'a change is refused because the active controller is silent', /I21/, () =>
    replaceMethod(
      ControllerLink.prototype,
      'forward',
      (original) =>
        function (this: ControllerLink, api, body, answered, sender) {
          return original.call(
            this,
            api,
            body,
            (response) => answered((response ?? rejectionOf(body as AnyChange)) as never),
            sender,
          );
        },
    ),
  ),
  clusterBug('answered-before-committed', 16, 'a decision is answered when it is appended', /I1 /, () =>
    replaceMethod(
      Decisions.prototype,
      'decide',
      (original) =>
        function (this: Decisions, plan, told) {
          let isTold = false;
          const tellOnce: typeof told = (rejection) => {
            if (!isTold) told(rejection);
            isTold = true;
          };
          original.call(this, plan, tellOnce);
          tellOnce(null);
        },
    ),
  ),
  clusterBug('loss-of-leadership-ignored', 7, 'a controller stays active in later epochs', /I17|I10/, () =>
    replaceMethod(ActiveController.prototype, 'leaderChanged', () => () => {}),
  ),
  clusterBug('sessions-not-begun', 0, 'a new active controller accepts no brokers', /I17/, () =>
    replaceMethod(BrokerRequests.prototype, 'activate', () => () => {}),
  ),
];

/** The fields of the changes that the suite asks for. */
interface AnyChange {
  readonly topics?: readonly { readonly name: string }[];
  readonly resources?: readonly { readonly resourceType: number; readonly resourceName: string }[];
}

/** Returns a response that refuses everything for good. It has the fields of several APIs. */
function rejectionOf({ topics = [], resources = [] }: AnyChange): object {
  const rejection = { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: 'The controller does not answer.' };
  const refused = topics.map((topic) => ({ ...topic, ...rejection, configs: [] }));
  const responses = [...refused, ...resources.map((resource) => ({ ...resource, ...rejection }))];
  return { throttleTimeMs: 0, topics: refused, responses };
}
