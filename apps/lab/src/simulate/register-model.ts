/**
 * Sequential specification of the register state machine, for the linearizability check (Herlihy and Wing, 1990, §2.2).
 */
import type { Behaviour, Model, Step } from '@synod/linearizability';
import { type RegisterAnswer, type RegisterRequest, valueCharactersMax } from '@synod/simulator';

/** Model with one partition per register. A register that was never set contains the empty string. */
export const registerModel: Model<string, RegisterRequest, RegisterAnswer> = {
  init: () => '',
  step,
  behaviour,
  mayFitLater,
  partitionKey: ({ key }) => key,
};

function step(value: string, request: RegisterRequest, answer: RegisterAnswer): Step<string> {
  switch (request.type) {
    case 'get':
      return answered(answer, value, value);
    case 'put':
      return { ok: true, state: request.value };
    case 'append':
      return { ok: true, state: (value + request.value).slice(-valueCharactersMax) };
    case 'compareAndSet': {
      const found = value === request.expected;
      return answered(answer, found, found ? request.value : value);
    }
  }
}

function answered(answer: RegisterAnswer, right: RegisterAnswer, state: string): Step<string> {
  return answer === undefined || answer === right ? { ok: true, state } : { ok: false };
}

function behaviour(request: RegisterRequest, answer: RegisterAnswer): Behaviour {
  switch (request.type) {
    case 'get':
      return 'reads';
    case 'put':
      return 'overwrites';
    case 'append':
      return 'changes';
    case 'compareAndSet':
      if (answer === false) return 'reads';
      return answer === undefined ? 'changes' : 'depends';
  }
}

/**
 * Whether the answer could still become correct after other operations. It could if the register already has the value
 * that was read, or if another operation sets that value or appends its last part.
 */
function mayFitLater(
  value: string,
  request: RegisterRequest,
  answer: RegisterAnswer,
  before: readonly RegisterRequest[],
): boolean {
  const wanted = foundBy(request, answer);
  if (wanted === undefined || wanted === value) return true;
  return before.some(
    (other) =>
      other.type !== 'get' &&
      (other.type === 'append' ? wanted.endsWith(other.value) : other.value === wanted),
  );
}

/**
 * Returns the value that the register must have had before the operation, according to the operation's answer;
 * `undefined` if the answer does not reveal that value.
 */
function foundBy(request: RegisterRequest, answer: RegisterAnswer): string | undefined {
  if (request.type === 'get') return typeof answer === 'string' ? answer : undefined;
  return request.type === 'compareAndSet' && answer === true ? request.expected : undefined;
}
