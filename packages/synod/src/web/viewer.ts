/** A declared view, its viewers, and what the viewers with equal arguments share. */
import { hash } from 'node:crypto';
import { describeAsyncValue, describeValue, isCallRefusal } from '@synod/core/toolkit';
import { refusalOf } from './protocol.js';
import { fromText, type ViewState, type ViewUpdate } from './view-encoding.js';
import { ViewQuery } from './view-queries.js';

type Select = (state: never, args: never) => unknown;

/** The functions of a view. */
export interface DeclaredView {
  readonly name: string;
  readonly allow: (state: never, args: never, user: never) => unknown;
  readonly select: Select;
  readonly previous: ReadonlyMap<number, Select> | undefined;
}

const forbidden: ViewState = { refusal: { code: 'FORBIDDEN', message: 'this user may not see the view' } };

/** One view with one value of its arguments. Its query knows nothing else about its viewers. */
export class SharedView {
  readonly view: DeclaredView;
  readonly key: string;
  /** The encoded arguments. Each run gets a copy of its own. */
  readonly args: string;
  readonly query: ViewQuery;
  readonly viewers = new Set<Viewer>();
  /** Present while the viewers wait for the end of the query's pause. */
  stopTimer: (() => void) | undefined;

  constructor(view: DeclaredView, key: string, args: string, onOutdated: () => void) {
    this.view = view;
    this.key = key;
    this.args = args;
    const bind = (select: Select) => (state: never) =>
      refusable(() => stateOf(select(state, fromText(args) as never)));
    const previous = new Map(Array.from(view.previous ?? [], ([version, select]) => [version, bind(select)]));
    this.query = new ViewQuery(bind(view.select), previous, onOutdated);
  }

  /** Returns the key of encoded arguments. V8 hashes a long string only by its length, so they are no good key. */
  static keyOf(args: string): string {
    return hash('sha256', args, 'base64');
  }

  /** Memory of the arguments, in bytes. */
  get argsBytes(): number {
    return 2 * this.args.length;
  }
}

/** One stream of one client. */
export class Viewer {
  readonly user: string;
  readonly shared: SharedView;
  /** Runs `allow`. It has no `previous`, so it also guards the views of earlier versions. */
  readonly gate: ViewQuery;
  /** Whether the node has applied everything that was committed before this viewer came. */
  isConfirmed = false;
  /** The digest of what it was sent last, and whether that was a value. */
  last: { readonly digest: string; readonly isValue: boolean } | undefined;
  /** Present while it waits for an update. Gets `undefined` when the viewer has ended. */
  deliver: ((update: ViewUpdate | undefined) => void) | undefined;
  hasEnded = false;
  /** The error that has ended it. */
  failure: { readonly error: unknown } | undefined;

  constructor(shared: SharedView, user: { readonly id: string }, onOutdated: () => void) {
    this.user = user.id;
    this.shared = shared;
    const { view, args } = shared;
    const check = (state: never) => verdictOf(view.allow(state, fromText(args) as never, user as never));
    this.gate = new ViewQuery((state) => refusable(() => check(state)), undefined, onOutdated);
  }
}

/** As a result, a refusal is watched like any value, so the view returns when access does. */
function refusable(run: () => unknown): unknown {
  try {
    return run();
  } catch (error) {
    if (isCallRefusal(error)) return refusalOf(error);
    throw error;
  }
}

/** A promise is left as it is, so that the read of the state refuses it with the usual advice. */
function stateOf(value: unknown): unknown {
  return describeAsyncValue(value) === undefined ? { value } : value;
}

function verdictOf(verdict: unknown): ViewState | undefined {
  if (verdict === true) return undefined;
  if (!verdict) return forbidden;
  throw new TypeError(
    `allow returned ${describeAsyncValue(verdict) ?? describeValue(typeof verdict === 'object' ? {} : verdict)}: it must be synchronous, and return true or false`,
  );
}
