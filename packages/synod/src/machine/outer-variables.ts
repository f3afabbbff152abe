/**
 * Finds mistakes with variables outside of the state, for `simulate`. All simulated nodes share one copy of the user's
 * module, so comparing them reveals neither a constant that differs between processes nor a cache that a restart
 * empties. JavaScript has no access to the variables of a function, so they are read through the inspector of V8.
 */
import type { Runtime, Session } from 'node:inspector';
import { hostname } from 'node:os';
import { NotDeterministicError } from '../errors.js';
import { type Container, deleteKey, isContainer, type Key, type Keyed, setKey } from '../state/container.js';
import type { Machine } from './machine.js';

/** A variable that a handler, or a function that it calls, has from an enclosing scope. */
export interface OuterVariable {
  readonly name: string;
  readonly value: unknown;
  /** The expression that it was declared with; empty if there is none in the same file. */
  readonly initializer: string;
  /** Whether the function assigns to it. */
  readonly isAssigned: boolean;
}

/** Expressions whose value differs between processes. */
const platformReads =
  /\bDate\.now|new Date\(\)|Math\.random|\bprocess\.|\bperformance\.|\bimport\.meta|\b(random(UUID|Bytes|Int)|getRandomValues|hostname|cpus|readFileSync|getTimezoneOffset)\b|Intl\.\w+\((undefined|\))|DateTimeFormat\((?![\s\S]*timeZone)|new Date\(\d+,/;
/** Maximum number of functions that are searched, because a handler can call a large library. */
const functionsMax = 200;
/** Maximum number of entries of a container that is emptied for a trial. */
const cacheEntriesMax = 1000;
/** Shorter names of hosts and directories could occur in a state by chance. */
const nameLengthMin = 8;

/** Returns the outer variables of a machine's handlers; none if Node.js was built without the inspector. */
export async function outerVariables({
  commands,
  timers,
}: Machine<unknown, unknown>): Promise<OuterVariable[]> {
  if (!process.features.inspector) return [];
  const session = new (await import('node:inspector')).Session();
  const functions = new Set<unknown>([...Object.values(commands as object), ...Object.values(timers)]);
  const variables: OuterVariable[] = [];
  session.connect();
  try {
    const inspector = new Inspector(session);
    for (const each of functions) {
      for (const variable of inspector.variablesOf(each)) {
        variables.push(variable);
        const { value } = variable;
        for (const part of isContainer(value) ? Object.values(value) : [value])
          if (typeof part === 'function' && functions.size < functionsMax) functions.add(part);
      }
    }
  } finally {
    session.disconnect();
  }
  return variables;
}

/**
 * Checks the outer variables after a simulation.
 *
 * @throws {@link NotDeterministicError} for a constant from the platform, and for a value that a handler has assigned.
 */
export function checkVariables(before: readonly OuterVariable[], after: readonly OuterVariable[]): void {
  for (const { name, value, initializer, isAssigned } of after) {
    // A function reads the platform only when it is called, and of an object the handler may use only a constant part.
    const code = initializer.replace(/['"]default['"]/g, 'undefined').replace(/'[^']*'|"[^"]*"/g, "''");
    const isConstant = !/=>|\bfunction\b|^[[{]/.test(code) && platformReads.test(code);
    const isChanged =
      isAssigned &&
      Object(value) !== value &&
      !before.some((old) => old.name === name && Object.is(old.value, value));
    if (!isConstant && !isChanged) continue;
    const problem = isConstant
      ? `is ${initializer} and differs between the nodes`
      : 'it changes, and a restart resets';
    throw new NotDeterministicError(
      `a handler uses the variable ${name}, which ${problem}: pass the value as input, or keep it in the state`,
    );
  }
}

/** The containers among the outer variables, which handlers may fill as caches. */
export class OuterCaches {
  readonly #originals = new Map<Container, readonly Entry[]>();

  constructor(variables: readonly OuterVariable[]) {
    for (const { value } of variables) {
      const isPlain =
        isContainer(value) && [Object, Array, Map, Set, undefined].some((type) => value.constructor === type);
      if (isPlain && entriesOf(value).length <= cacheEntriesMax) this.#originals.set(value, entriesOf(value));
    }
  }

  /** Runs a function while the containers are as they were at first. Returns `undefined` if none of them has grown. */
  asAfterRestart<Value>(run: () => Value): Value | undefined {
    const grown = [...this.#originals]
      .map(([cache, original]) => ({ cache, original, entries: entriesOf(cache) }))
      .filter(({ original, entries }) => entries.length > original.length);
    if (grown.length === 0) return undefined;
    for (const { cache, original } of grown) fill(cache, original);
    try {
      return run();
    } finally {
      for (const { cache, entries } of grown) {
        fill(cache, entries);
        if (entries.length > cacheEntriesMax) this.#originals.delete(cache);
      }
    }
  }
}

type Entry = readonly [key: unknown, value: unknown];

function entriesOf(container: Container): readonly Entry[] {
  return container instanceof Map || container instanceof Set
    ? [...container.entries()]
    : Object.entries(container);
}

function fill(container: Container, entries: readonly Entry[]): void {
  const keyed = container as Keyed;
  if (Array.isArray(container)) container.length = 0;
  else for (const [key] of entriesOf(container)) deleteKey(keyed, key as Key);
  for (const [key, value] of entries) setKey(keyed, key as Key, value);
}

/** Describes the first value in plain data that comes from this process; `undefined` if there is none. */
export function findProcessValue(data: unknown): string | undefined {
  const [startMs, nowMs] = [Math.floor(performance.timeOrigin), Date.now()];
  const names = [hostname(), process.cwd()].filter((name) => name.length >= nameLengthMin);
  const isRealTime = (ms: number) => ms >= startMs && ms <= nowMs;
  const pending = [data];
  while (pending.length > 0) {
    const value = pending.pop();
    if (isContainer(value)) {
      for (const part of Symbol.iterator in value ? value : Object.entries(value)) pending.push(part);
    } else if (typeof value === 'string') {
      const name = names.find((each) => value.includes(each));
      if (name !== undefined) return `the name ${JSON.stringify(name)} from this machine`;
      for (const [digits] of value.matchAll(/\d{13}/g)) pending.push(Number(digits));
      for (const [time] of value.matchAll(/\d{4}-\d\d-\d\dT[\d:.]+Z/g)) pending.push(Date.parse(time));
    } else if ((typeof value === 'number' || value instanceof Date) && isRealTime(Number(value)))
      return `the real time ${new Date(value).toISOString()}`;
  }
  return undefined;
}

/** Reads the scopes of functions. A session with its own thread answers synchronously. */
class Inspector {
  readonly #session: Session;
  /** Passes values to and from the inspector. */
  readonly #box: { value?: unknown } = {};
  readonly #boxId: string | undefined;
  /** The scripts of Node.js and of libraries, whose variables are not the user's mistake. */
  readonly #foreign = new Set<string>();

  constructor(session: Session) {
    this.#session = session;
    session.on('Debugger.scriptParsed', ({ params: { scriptId, url } }) => {
      if (/^node:|node_modules/.test(url)) this.#foreign.add(scriptId);
    });
    // The source of a script is available only to a debugger.
    this.#post('Debugger.enable', {});
    Reflect.set(globalThis, 'synodInspected', this.#box);
    const { result } = this.#post<Runtime.EvaluateReturnType>('Runtime.evaluate', {
      expression: 'synodInspected',
    });
    Reflect.deleteProperty(globalThis, 'synodInspected');
    this.#boxId = result?.objectId;
  }

  variablesOf(handler: unknown): OuterVariable[] {
    this.#box.value = handler;
    const { internalProperties = [] } = this.#properties(this.#call('function () { return this.value; }'));
    const internal = (name: string) => internalProperties.find((each) => each.name === name)?.value;
    const location = internal('[[FunctionLocation]]')?.value;
    if (location === undefined || this.#foreign.has(location.scriptId)) return [];
    const { scriptSource = '' } = this.#post<{ scriptSource: string }>('Debugger.getScriptSource', {
      scriptId: location.scriptId,
    });
    const above = scriptSource.split('\n', location.lineNumber + 1).join('\n');
    const text = String(handler);
    const names = freeNames(text);
    const variables: OuterVariable[] = [];
    for (const { value: scope } of this.#properties(internal('[[Scopes]]')).result ?? []) {
      if (scope?.description === 'Global') break;
      for (const { name, value } of this.#properties(scope).result ?? []) {
        if (value === undefined || !names.delete(name)) continue;
        this.#call('function (value) { this.value = value; }', value);
        const word = name.replaceAll('$', '\\$');
        // An initializer ends with a semicolon, or outside of parentheses with a line break or the next variable.
        const declaration = new RegExp(
          `(?:(?:const|let|var) |,\\s*(?=${word} ?=[^=>]))${word}\\b ?(?:= ?((?:(?!,\\s*[\\w$]+ ?=[^=>])[^;\\n(]|\\([^;]*?\\))*))?`,
          'g',
        );
        const [, initializer = ''] =
          [...above.matchAll(declaration)].at(-1) ?? declaration.exec(scriptSource) ?? [];
        const assignment = `(\\+\\+|--)${word}\\b|(?<![.\\w])${word} ?(\\+\\+|--|([-+*]|\\?\\?|\\|\\|)?=(?![=>]))`;
        const isAssigned = new RegExp(assignment).test(text);
        variables.push({ name, value: this.#box.value, initializer, isAssigned });
      }
    }
    return variables;
  }

  #properties(object: Runtime.RemoteObject | undefined): Partial<Runtime.GetPropertiesReturnType> {
    return this.#post('Runtime.getProperties', { objectId: object?.objectId, ownProperties: true });
  }

  /** Calls a function on the box. */
  #call(functionDeclaration: string, ...values: Runtime.RemoteObject[]): Runtime.RemoteObject | undefined {
    const parameters = { objectId: this.#boxId, functionDeclaration, arguments: values };
    return this.#post<Runtime.CallFunctionOnReturnType>('Runtime.callFunctionOn', parameters).result;
  }

  /** Returns an empty answer if the request fails. */
  #post<Answer>(method: string, parameters: object): Partial<Answer> {
    let answer: unknown;
    this.#session.post(method, parameters, (_error, result) => {
      answer = result;
    });
    return answer ?? {};
  }
}

/** Returns the names that a function uses and does not declare. It reads the text without parsing it, and omits doubtful names. */
function freeNames(source: string): Set<string> {
  const code = source.replace(/\/\/.*|\/\*[\s\S]*?\*\/|'[^'\n]*'|"[^"\n]*"/g, '');
  const wordsOf = (text: string) => text.match(/(?<![\w$]|[^.]\.)[A-Za-z_$][\w$]*/g) ?? [];
  const names = new Set(wordsOf(code.replace(/[{,]\s*[\w$]+:/g, ' ')));
  const declarations =
    /^[^(=]*\([^)]*\)|\([^()]*\)\s*=>|[\w$]+\s*=>|\b(?:const|let|var)\s+(?:\{[^}]*\}|\[[^\]]*\]|[\w$]+)/g;
  for (const name of wordsOf(code.match(declarations)?.join(' ') ?? '')) names.delete(name);
  return names;
}
