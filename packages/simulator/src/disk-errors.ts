/** Injects errors of a disk, and tracks whether they explain a failure of the process that uses it. */
import type { SimulatedDrive } from '@synod/testing';

/** The injected sync errors of one drive. */
export class DiskErrors {
  readonly #drive: SimulatedDrive;
  /** While syncs fail: the number of syncs before the errors or the current process began, whichever was later. */
  #syncsBefore: number | undefined;
  /** Whether the current process met errors that have ended since. */
  #wereMetEarlier = false;

  constructor(drive: SimulatedDrive) {
    this.#drive = drive;
  }

  /** Whether the current process has called a sync while syncs failed. */
  get wereMet(): boolean {
    return this.#wereMetEarlier || (this.#syncsBefore !== undefined && this.#syncs > this.#syncsBefore);
  }

  /** Makes every sync fail. */
  begin(): void {
    this.#syncsBefore ??= this.#syncs;
    this.#drive.failFrom('dataSync', 1, 'EIO');
  }

  /** Lets syncs succeed again. */
  end(): void {
    this.#wereMetEarlier = this.wereMet;
    this.#syncsBefore = undefined;
    this.#drive.clearFailure();
  }

  /** Forgets the errors that earlier processes met. Call it when a process starts. */
  forget(): void {
    this.#wereMetEarlier = false;
    if (this.#syncsBefore !== undefined) this.#syncsBefore = this.#syncs;
  }

  get #syncs(): number {
    return this.#drive.calls.get('dataSync') ?? 0;
  }
}
