import { appendFileSync, closeSync, openSync, readSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';

/** The `application_id` of the files that the machine has written: "Synd" in ASCII. */
export const applicationId = 0x53796e64;

/** Number of recent transactions whose results are kept, so that a repeated one is not executed again. */
const resultsMax = 100_000;

/** SQL functions whose results can differ between nodes. */
const unsafeFunctions = [
  ...['random', 'randomblob', 'changes', 'total_changes', 'last_insert_rowid'],
  ...['current_date', 'current_time', 'current_timestamp'],
  ...['date', 'time', 'datetime', 'julianday', 'unixepoch', 'strftime', 'timediff'],
];

/** Codes of the errors that are the same on all nodes: SQLITE_ERROR, TOOBIG, CONSTRAINT, MISMATCH and RANGE. */
const errorsOfStatements = [1, 18, 19, 20, 25];

/** A state machine that executes transactions on an SQLite file. */
export class SqliteMachine {
  machineKind = 'sqlite';
  settings = { resultsMax }; // a node with another value is refused
  keptState = {
    isEmpty: () => this.query('SELECT 1 FROM sqlite_schema LIMIT 1').length === 0,
    // A new file has no table, and no counter from an earlier start.
    clear: () => this.restore().finish(),
  };
  #file;
  #db;

  constructor(file) {
    checkOwnFile(file);
    this.#file = file;
    this.#db = openDatabase(file);
  }

  /** Returns the rows of a statement that only reads. Call it within `node.read`. */
  query(sql, ...parameters) {
    return this.#db.prepare(sql).all(...parameters);
  }

  /** Returns the result of a recent transaction: `{ rows }` or `{ error }`. */
  resultOf(id) {
    const [row] = this.query('SELECT result FROM replicated_results WHERE id = ?', id);
    return row && JSON.parse(String(row.result));
  }

  apply(_index, command) {
    const { id, statements } = JSON.parse(Buffer.from(command).toString());
    this.#db.exec(`
      PRAGMA query_only = OFF;
      CREATE TABLE IF NOT EXISTS replicated_results (number INTEGER PRIMARY KEY, id TEXT UNIQUE, result TEXT)`);
    if (this.resultOf(id) === undefined) {
      const result = JSON.stringify(this.#transact(statements));
      const insert = this.#db.prepare('INSERT INTO replicated_results (id, result) VALUES (?, ?)');
      const oldest = Number(insert.run(id, result).lastInsertRowid) - resultsMax;
      this.#db.prepare('DELETE FROM replicated_results WHERE number <= ?').run(oldest);
    }
    this.#db.exec('PRAGMA query_only = ON');
  }

  snapshot() {
    return [this.#db.serialize()];
  }

  restore() {
    const incoming = `${this.#file}.incoming`;
    writeFileSync(incoming, '', { mode: 0o600 });
    return {
      write: (chunk) => appendFileSync(incoming, chunk),
      finish: () => {
        appendFileSync(incoming, '', { flush: true });
        this.#db.close(); // also deletes SQLite's own log, which does not fit the new file
        checkOwnFile(this.#file);
        renameSync(incoming, this.#file);
        this.#db = openDatabase(this.#file);
      },
    };
  }

  close() {
    if (this.#db.isOpen) this.#db.close();
    rmSync(`${this.#file}.incoming`, { force: true });
  }

  #transact(statements) {
    try {
      this.#db.exec('BEGIN');
      const rows = statements.map(([sql, ...parameters]) => this.query(sql, ...parameters));
      this.#db.exec('COMMIT');
      return { rows: rows.at(-1) };
    } catch (error) {
      // A full or broken disk affects only this node, which must stop instead of skipping the transaction.
      if (error.errcode !== undefined && !errorsOfStatements.includes(error.errcode % 256)) throw error;
      if (this.#db.isTransaction) this.#db.exec('ROLLBACK');
      return { error: error.message };
    }
  }
}

/** Reads the header without SQLite, which would write the log that a killed server has left into any file. */
function checkOwnFile(file) {
  const header = Buffer.alloc(100);
  const descriptor = openSync(file, 'a+', 0o600);
  const length = readSync(descriptor, header, 0, header.length, 0);
  closeSync(descriptor);
  if (length > 0 && header.readInt32BE(68) !== applicationId)
    throw new Error(`${file} was not written by this machine, and is unchanged: import it, or move it away`);
}

function openDatabase(file) {
  const db = new DatabaseSync(file);
  db.exec('PRAGMA locking_mode = EXCLUSIVE');
  // A new file gets its id before it has a log, so that the id is in the file itself.
  if (db.prepare('PRAGMA page_count').get()?.page_count === 0)
    db.exec(`PRAGMA application_id = ${applicationId}`);
  // The node's log makes the transactions durable, so SQLite need not sync each one.
  db.exec(`
    PRAGMA journal_mode = WAL;
    PRAGMA synchronous = NORMAL;
    PRAGMA query_only = ON`);
  for (const name of unsafeFunctions)
    db.function(name, { varargs: true }, () => {
      throw new Error(`${name}() can differ between nodes: pass its value as a parameter`);
    });
  return db;
}

/**
 * Executes statements, each `[sql, ...parameters]`, as one transaction on all nodes. Returns `{ rows }` of the last
 * statement, or `{ error }` if the transaction was rolled back. If the call throws, repeat it with the same `id`.
 */
export async function execute(node, machine, id, statements) {
  if (typeof id !== 'string') throw new TypeError('the id of a transaction must be a string');
  const command = Buffer.from(JSON.stringify({ id, statements }));
  await node.retry((timeoutMs) => node.submit(command, { timeoutMs }));
  return await node.retry((timeoutMs) => node.read(() => machine.resultOf(id), { timeoutMs }));
}
