// VitePress's theme has its font in several alphabets, each in files of its own.

/** A plugin of PostCSS that keeps the files for Cyrillic and Vietnamese out of the site, because no page uses them. */
export const withoutUnusedFonts = {
  postcssPlugin: 'without-unused-fonts',
  // Vite copies the files in a later `Once`, which runs before any visitor of rules.
  Once(styles) {
    styles.walkAtRules('font-face', (rule) => {
      if (/cyrillic|vietnamese/.test(String(rule))) rule.remove();
    });
  },
};
