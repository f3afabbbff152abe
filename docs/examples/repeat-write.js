// #region once
function enqueueOnce(client, id, job) {
  const done = client.keys('done/');
  return client.txn({
    when: [done.unchanged(id, undefined)], // the key does not exist
    write: [client.keys('jobs/').putting(id, job), done.putting(id, true)],
  });
}

// #endregion once

export { enqueueOnce };
