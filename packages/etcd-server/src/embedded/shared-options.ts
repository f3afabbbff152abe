/** Copies and checks the options of `embedShared`, which a process needs again when it later takes over the node. */
import { resolve } from 'node:path';
import { isSynodError } from '@synod/core';
import { isBytes } from '@synod/core/toolkit';
import { IdentityMismatchError, type NodeSettings } from '@synod/node';
import { prepareApplicationNode, readMemberFile, withAdvice } from '@synod/node/internal';
import { typedSystemError } from '@synod/node/internal/tasks';
import type { EmbedOptions } from '../embed-types.js';

const pathOptions =
  /^(directory|backupDirectory|monitoring\.record\.directory|(serve\.)?tls\.(key|cert|ca))$/;
/** The objects among the options that contain only data. Others, such as `listen.server`, must not be copied. */
const nestedOptions = /^(peers|listen|tls|serve|serve\.tls|client|monitoring|monitoring\.record)$/;

/** Returns a copy with absolute paths, because the application may change the options or its working directory. */
export function copyOptions<Options extends object>(options: Options, prefix = ''): Options {
  const copy = Object.create(Object.getPrototypeOf(options));
  for (const [name, value] of Object.entries(options)) copy[name] = copyValue(value, prefix + name);
  return copy;
}

function copyValue(value: unknown, name: string): unknown {
  if (Array.isArray(value)) return value.map((each) => copyValue(each, `${name}[]`));
  if (isBytes(value)) return Buffer.from(value);
  if (typeof value === 'object' && value !== null && nestedOptions.test(name))
    return copyOptions(value, `${name}.`);
  if (typeof value !== 'string' || !pathOptions.test(name) || /^$|-----BEGIN/.test(value)) return value;
  try {
    return resolve(value);
  } catch (error) {
    throw typedSystemError(error, name);
  }
}

/** Refuses options with which this process could not take over the node that another one runs. Changes no file. */
export async function checkForTakeover(options: EmbedOptions, settings: NodeSettings): Promise<void> {
  // The aborted signal makes `prepareApplicationNode` check the options and stop before it opens the directory.
  await prepareApplicationNode(options, settings, {}, AbortSignal.abort()).catch((error: unknown) => {
    if (!isSynodError(error) || error.code !== 'ABORTED') throw withAdvice(error, options);
  });
  const { id, directory, cluster = 'synod' } = options;
  const saved = await readMemberFile(directory);
  for (const [option, given, recorded = given] of [
    ['id', id, saved?.id],
    ['cluster', cluster, saved?.cluster],
    ['engine', settings.engine, saved?.engine],
  ] as const)
    if (given !== recorded) throw withAdvice(new IdentityMismatchError(option, recorded, given), options);
}
