/** A member of a `LinkedList`. Only the list changes these fields. Both are null while it is in no list. */
export interface Linked<Member> {
  previous: Member | null;
  next: Member | null;
}

/**
 * A queue from which any member can leave. The members hold the links, so that adding and removing them neither hashes
 * nor allocates, as it would in a `Set`. A member is in at most one list.
 */
export class LinkedList<Member extends Linked<Member>> {
  /** The member that was added longest ago. */
  first: Member | null = null;
  size = 0;
  #last: Member | null = null;

  add(member: Member): void {
    member.previous = this.#last;
    if (this.#last === null) this.first = member;
    else this.#last.next = member;
    this.#last = member;
    this.size++;
  }

  /** @param member must be in this list */
  remove(member: Member): void {
    const { previous, next } = member;
    if (previous === null) this.first = next;
    else previous.next = next;
    if (next === null) this.#last = previous;
    else next.previous = previous;
    member.previous = null;
    member.next = null;
    this.size--;
  }
}
