/** A queue that serves users in rotation, so that the many jobs of one user do not delay the few of another. */

/** A set whose oldest element is found in constant time. A new iterator would first skip all deleted elements. */
class Line<Element> {
  readonly elements = new Set<Element>();
  readonly #oldest = this.elements.values();

  take(): Element | undefined {
    // An iterator that has reached the end would not see later elements.
    if (this.elements.size === 0) return undefined;
    const element = this.#oldest.next().value as Element;
    this.elements.delete(element);
    return element;
  }
}

/** The waiting jobs. Those of one user are taken in the order in which they were added. */
export class Turns<Job extends { readonly user: string }> {
  readonly #jobs = new Map<string, Line<Job>>();
  readonly #users = new Line<string>();

  /** Whether no job waits. */
  get isEmpty(): boolean {
    return this.#jobs.size === 0;
  }

  /** Adds a job, unless it waits already. */
  add(job: Job): void {
    this.#jobs.getOrInsertComputed(job.user, () => new Line()).elements.add(job);
    this.#users.elements.add(job.user);
  }

  /** Removes a job, if it waits. */
  delete(job: Job): void {
    const jobs = this.#jobs.get(job.user)?.elements;
    jobs?.delete(job);
    if (jobs?.size !== 0) return;
    this.#jobs.delete(job.user);
    this.#users.elements.delete(job.user);
  }

  /** Removes and returns a job of the user who has waited longest for a turn. */
  take(): Job | undefined {
    const user = this.#users.take();
    if (user === undefined) return undefined;
    const jobs = this.#jobs.get(user);
    const job = jobs?.take();
    if (jobs?.elements.size === 0) this.#jobs.delete(user);
    else this.#users.elements.add(user);
    return job;
  }
}
