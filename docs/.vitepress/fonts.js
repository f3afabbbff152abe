// VitePress's theme has its font in several alphabets, each in files of its own.

/** A plugin of PostCSS that leaves out the files for Cyrillic, Vietnamese and the extended alphabets, which no page uses. */
export const withoutUnusedFonts = {
  postcssPlugin: 'without-unused-fonts',
  // Vite copies the files in a later `Once`, which runs before any visitor of rules.
  Once(styles) {
    styles.walkAtRules('font-face', (rule) => {
      if (/cyrillic|vietnamese|-ext\b/.test(String(rule))) rule.remove();
    });
  },
};
