// Keeps the output of the site's build free of warnings, which a user would see at the first `npm run docs`.

/** Returns a Vite plugin that fails the build at the first warning of another plugin, such as the one for esbuild. */
export function warningsAsErrors() {
  return {
    name: 'warnings-as-errors',
    onLog(level, log) {
      if (level === 'warn' && log.code === 'PLUGIN_WARNING') this.error(log);
    },
  };
}
