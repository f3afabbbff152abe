import { appendFileSync, closeSync, openSync, readSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { constants, DatabaseSync } from 'node:sqlite';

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

/** Pragmas whose value names what they read. SQLite itself runs `quick_check` for ALTER TABLE. */
const readingPragmas = /^(quick_check|foreign_key_(check|list)|(table|index)_(info|xinfo|list))$/i;

/** Pragmas that depend on the connection, although they need no value. */
const localPragmas = /^(optimize|wal_checkpoint|database_list)$/i;

/** Codes of the errors that are the same on all nodes: SQLITE_ERROR, TOOBIG, CONSTRAINT, MISMATCH and RANGE. */
const errorsOfStatements = [1, 18, 19, 20, 25];

/** SQLITE_CORRUPT_VTAB, which FTS5 also reports if statements have let an index differ from its content table. */
const errorOfVirtualTable = 267;

/** SQLITE_FULL, which means that the disk is full, or that AUTOINCREMENT has no key left. */
const errorOfFullDatabase = 13;

/** After this rowid, SQLite picks the next ones at random. */
const largestKey = 2n ** 63n - 1n;

/** A state machine that executes transactions on an SQLite file. */
export class SqliteMachine {
  machineKind = 'sqlite';
  // A node refuses a log that was written with other settings. To change them, import the file into a new cluster.
  settings = { resultsMax, rules: 2 };
  keptState = {
    isEmpty: () => this.query('SELECT 1 FROM sqlite_schema LIMIT 1').length === 0,
    // A new file has no table, and no counter from an earlier start.
    clear: () => this.restore().finish(),
  };
  #file;
  #db;
  /** The tables that hold the rowids of each written table. Searching for them takes longer than most statements. */
  #rowidTables = new Map();

  /** Opens or creates the file. Keep it inside the node's directory, so that both are moved together. */
  constructor(file) {
    checkOwnFile(file);
    this.#file = file;
    this.#db = openDatabase(file);
  }

  /** Returns the rows of a statement that only reads. Call it within `node.read`. */
  query(sql, ...parameters) {
    return this.#run(sql, parameters, false);
  }

  /** Returns the result of a recent transaction: `{ rows }` or `{ error }`. */
  resultOf(id) {
    const [row] = this.query('SELECT result FROM replicated_results WHERE id = ?', id);
    return row && JSON.parse(String(row.result));
  }

  apply(_index, command) {
    const { id, statements, isRebuild } = JSON.parse(Buffer.from(command).toString());
    this.#db.exec(`
      PRAGMA query_only = OFF;
      CREATE TABLE IF NOT EXISTS replicated_results (number INTEGER PRIMARY KEY, id TEXT UNIQUE, result TEXT)`);
    if (this.resultOf(id) === undefined) {
      const result = JSON.stringify(this.#transact(statements, isRebuild));
      // A foreign key of the application must not prevent the deletion of an old result.
      this.#db.exec('PRAGMA foreign_keys = OFF');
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

  #transact(statements, isRebuild) {
    // A rollback or a restore may have changed the schema.
    this.#rowidTables.clear();
    try {
      // While foreign keys are on, DROP TABLE also deletes or changes the rows that refer to the table.
      this.#db.exec(`PRAGMA foreign_keys = ${isRebuild ? 'OFF' : 'ON'}; BEGIN`);
      const counters = isRebuild ? this.#readCounters() : [];
      let rows;
      for (const [sql, ...parameters] of statements) {
        rows = this.#run(sql, parameters, isRebuild);
        for (const counter of counters) this.#keepCounter(counter);
      }
      if (!survivesJson(rows ?? []))
        throw new Error('a result must consist of strings, finite numbers and null: select hex() of a BLOB');
      const orphan = isRebuild && this.#db.prepare('PRAGMA foreign_key_check').get();
      if (orphan)
        throw new Error(
          `rows of ${orphan.table} would refer to missing rows of ${orphan.parent}: correct or delete them`,
        );
      this.#db.exec('COMMIT');
      return { rows };
    } catch (error) {
      // A full or broken disk affects only this node, which must stop instead of skipping the transaction.
      if (!this.#isSameOnAllNodes(error)) throw error;
      if (this.#db.isTransaction) this.#db.exec('ROLLBACK');
      return { error: error.message };
    }
  }

  #readCounters() {
    if (this.query("SELECT 1 FROM sqlite_schema WHERE name = 'sqlite_sequence'").length === 0) return [];
    return this.query('SELECT name, CAST(seq AS TEXT) AS seq FROM sqlite_sequence');
  }

  /** Gives a rebuilt table the AUTOINCREMENT counter that DROP TABLE has deleted, so that no key is used twice. */
  #keepCounter({ name, seq }) {
    const add = `
      INSERT INTO sqlite_sequence SELECT name, 0 FROM sqlite_schema
      WHERE name = ? COLLATE NOCASE AND sql LIKE 'CREATE TABLE%AUTOINCREMENT%'
        AND name NOT IN (SELECT name FROM sqlite_sequence)`;
    const raise =
      'UPDATE sqlite_sequence SET seq = max(seq, CAST(? AS INTEGER)) WHERE name = ? COLLATE NOCASE';
    this.#db.prepare(add).run(name);
    this.#db.prepare(raise).run(seq, name);
  }

  #isSameOnAllNodes({ errcode }) {
    if (errcode !== errorOfVirtualTable)
      return errcode === undefined || errorsOfStatements.includes(errcode % 256);
    // Statements can make only an index with the option `content` wrong.
    return this.query("SELECT 1 FROM sqlite_schema WHERE sql LIKE 'CREATE VIRTUAL%content%=%'").length > 0;
  }

  /** Runs a statement of the application, unless it breaks a rule. */
  #run(sql, parameters, isRebuild) {
    const written = new Set();
    let refusal;
    let rows;
    this.#db.setAuthorizer((action, name, ...details) => {
      if (action === constants.SQLITE_INSERT || action === constants.SQLITE_UPDATE) written.add(name);
      refusal ??= brokenRule(isRebuild, action, name, ...details);
      return refusal === undefined ? constants.SQLITE_OK : constants.SQLITE_DENY;
    });
    try {
      const statement = this.#db.prepare(sql);
      if (statement.sourceSQL.trim() !== sql.trim())
        throw new Error('text after a semicolon is refused: put each statement in a string of its own');
      rows = statement.all(...parameters);
    } catch (error) {
      // Only COMMIT writes to the disk, so the disk is not the cause.
      if (error.errcode === errorOfFullDatabase)
        refusal = `AUTOINCREMENT has reached the key ${largestKey}: use smaller keys, also in sqlite_sequence`;
      // SQLite's own error says only "not authorized".
      throw refusal === undefined ? error : new Error(refusal);
    } finally {
      this.#db.setAuthorizer(null);
    }
    if (/\b(CREATE|ALTER|DROP)\b/i.test(sql)) this.#rowidTables.clear();
    for (const table of written) this.#refuseLargestKey(table);
    return rows;
  }

  #refuseLargestKey(table) {
    // A virtual table keeps its rows in shadow tables, whose names begin with its own. `wr` means WITHOUT ROWID.
    // The rowid has three names, and a column can take each of them.
    const search = `
      SELECT format('"%w"', name) AS quoted, (
        SELECT column1 FROM (VALUES ('rowid'), ('oid'), ('_rowid_'))
        WHERE column1 NOT IN (SELECT lower(name) FROM pragma_table_xinfo(list.name))
      ) AS rowidName FROM pragma_table_list AS list
      WHERE NOT wr AND (type = 'table' AND name = :table OR type = 'shadow' AND instr(name, :table || '_') = 1)`;
    if (!this.#rowidTables.has(table)) this.#rowidTables.set(table, this.#db.prepare(search).all({ table }));
    for (const { quoted, rowidName } of this.#rowidTables.get(table)) {
      if (rowidName === null)
        throw new Error(`${table} has the columns rowid, oid and _rowid_: rebuild it without one`);
      if (this.#db.prepare(`SELECT 1 FROM ${quoted} WHERE ${rowidName} = ${largestKey}`).get())
        throw new Error(`${table} must not have the key ${largestKey}: use a smaller one`);
    }
  }
}

/** Returns the rule that an access breaks, if any. See https://sqlite.org/c3ref/c_alter_table.html for the arguments. */
function brokenRule(isRebuild, action, name, detail, database, triggerOrView) {
  const is = (...actions) => actions.some((each) => action === constants[`SQLITE_${each}`]);
  if (is('TRANSACTION', 'SAVEPOINT'))
    return 'transaction control is refused: pass all statements of a transaction to one call of execute';
  if (is('ATTACH')) return 'ATTACH is refused, because only one file is replicated: keep all tables in it';
  if (is('INSERT') && database === 'temp')
    return 'temporary objects are refused, because a restart loses them: use WITH, or an ordinary table';
  if (is('PRAGMA') && (detail === null ? localPragmas.test(name) : !readingPragmas.test(name)))
    return `PRAGMA ${name} is refused, because it can make the nodes differ: remove it`;
  if (is('FUNCTION') && triggerOrView === null && unsafeFunctions.includes(detail)) return unsafeCall(detail);
  if (!is('READ', 'ANALYZE', 'PRAGMA') && [name, detail].includes('replicated_results'))
    return 'only the machine may change replicated_results: use a table of your own';
  if (is('DROP_TABLE', 'DROP_VTABLE') && !isRebuild)
    return 'only a rebuild may use DROP TABLE: write the migration as { rebuild: [...] }, or pass isRebuild';
  return undefined;
}

function unsafeCall(name) {
  return `${name}() can differ between nodes: pass its value as a parameter`;
}

/** Returns whether JSON keeps a value as it is. It would turn `undefined` into `null`, for example. */
function survivesJson(value) {
  if (value === null || ['string', 'boolean'].includes(typeof value)) return true;
  if (typeof value !== 'object') return Number.isFinite(value);
  const isPlain = [Array.prototype, Object.prototype, null].includes(Object.getPrototypeOf(value));
  return isPlain && Object.values(value).every(survivesJson);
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
  // A transaction stays in memory until its commit, so that a full disk cannot fail one of its statements.
  db.exec(`
    PRAGMA journal_mode = WAL;
    PRAGMA synchronous = NORMAL;
    PRAGMA cache_spill = OFF;
    PRAGMA temp_store = MEMORY;
    PRAGMA query_only = ON`);
  // Defaults and triggers can call these too. Without `deterministic`, an imported index on one would be malformed.
  for (const name of unsafeFunctions)
    db.function(name, { varargs: true, deterministic: true }, () => {
      throw new Error(unsafeCall(name));
    });
  return db;
}

/**
 * Executes statements, each `[sql, ...parameters]`, as one transaction on all nodes. Returns `{ rows }` of the last
 * statement, or `{ error }` if the transaction was rolled back. If the call throws, repeat it with the same `id`.
 * With `isRebuild`, the transaction may drop tables, and its foreign keys are only checked at its end.
 */
export async function execute(node, machine, id, statements, { isRebuild = false } = {}) {
  if (typeof id !== 'string') throw new TypeError('the id of a transaction must be a string');
  if (!survivesJson(statements))
    return { error: 'a parameter must be a string, a finite number or null: convert it first' };
  const command = Buffer.from(JSON.stringify({ id, statements, isRebuild }));
  await node.retry((timeoutMs) => node.submit(command, { timeoutMs }));
  return await node.retry((timeoutMs) => node.read(() => machine.resultOf(id), { timeoutMs }));
}
