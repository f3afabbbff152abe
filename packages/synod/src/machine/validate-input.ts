/** Validates a command's input against the machine's schema for that command. */
import type { StandardSchemaV1 as Schema } from '@standard-schema/spec';
import { describeIssues, describeThrown } from '@synod/core/toolkit';
import { InvalidInputError } from '../errors.js';
import { copyPlain } from '../state/plain-data.js';
import type { Machine } from './machine.js';

/** The validators of a machine's commands. */
type Schemas = Machine<unknown, unknown>['schemas'];

/**
 * Validates and copies an input.
 *
 * @returns A copy of the value that the schema returns, with its defaults and conversions. The result is a promise only
 * if the schema is asynchronous.
 * @throws {@link InvalidInputError} naming all problems, and PlainDataError.
 */
export function validateInput(schemas: Schemas, command: string, input: unknown): unknown {
  const subject = `the input of ${command}`;
  if (!Object.hasOwn(schemas, command)) return copyPlain(input, subject);
  const refuse = (problem: unknown): never => {
    throw new InvalidInputError(`${subject} is not valid: ${describeThrown(problem)}`);
  };
  const accept = (result: Schema.Result<unknown>) =>
    result.issues === undefined ? copyPlain(result.value, subject) : refuse(describeIssues(result));
  let result: Schema.Result<unknown> | Promise<Schema.Result<unknown>>;
  try {
    result = (schemas[command] as Schema)['~standard'].validate(copyIfPlain(input));
  } catch (error) {
    return refuse(error);
  }
  return 'then' in result ? Promise.resolve(result).then(accept, refuse) : accept(result);
}

/**
 * Validates and copies an input without waiting.
 *
 * @throws {@link InvalidInputError} when the input is invalid or the schema is asynchronous.
 */
export function validateInputNow(schemas: Schemas, command: string, input: unknown): unknown {
  const valid = validateInput(schemas, command, input);
  if (!(valid instanceof Promise)) return valid;
  valid.catch(() => undefined);
  throw new InvalidInputError(`the schema of ${command} is asynchronous: test this command with openCluster`);
}

/** An asynchronous schema reads its input later, when the caller may have changed it. Other values a schema may convert. */
function copyIfPlain(input: unknown): unknown {
  try {
    return copyPlain(input, 'the input');
  } catch {
    return input;
  }
}
