import { ANONYMOUS, Session } from '../session.ts';
import { ALLOW_ALL, type Authorizer } from './authorizer.ts';
import type { Operation, Resource } from './operations.ts';

/** What one client may do, by the ACLs of this thread. It lets a planner check resources without knowing who asks. */
export class Rights {
  readonly session: Session;
  readonly #authorizer: Authorizer;

  constructor(authorizer: Authorizer, session: Session) {
    this.session = session;
    this.#authorizer = authorizer;
  }

  get isSuperUser(): boolean {
    return this.#authorizer.isSuperUser(this.session);
  }

  /** Returns whether the client may do what it has asked for. A denial goes to the audit log. */
  allows(operation: Operation, resource: Resource, name: string): boolean {
    return this.#authorizer.allows(this.session, operation, resource, name);
  }

  /** The same without the audit log. */
  wouldAllow(operation: Operation, resource: Resource, name: string): boolean {
    return this.#authorizer.wouldAllow(this.session, operation, resource, name);
  }

  /** Returns whether there is any name for which the operation is allowed. */
  allowsSome(operation: Operation, resource: Resource): boolean {
    return this.#authorizer.allowsSome(this.session, operation, resource);
  }
}

/** For what a node asks of itself. */
export const ALL_RIGHTS = new Rights(ALLOW_ALL, new Session(ANONYMOUS, ''));
