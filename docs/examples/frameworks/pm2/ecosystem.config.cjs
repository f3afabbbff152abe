module.exports = {
  apps: [
    {
      script: 'server.js',
      exec_mode: 'cluster',
      instances: 3,
      wait_ready: true,
      listen_timeout: 30_000,
      kill_timeout: 30_000,
    },
  ],
};
