// For contrib/dev/lint-new: the console runs in a browser, and all other files in Node.js.
import js from '@eslint/js';
import globals from 'globals';

export default [
	js.configs.recommended,
	{files: ['src/cli/console/**'], languageOptions: {globals: globals.browser}},
	{ignores: ['src/cli/console/**'], languageOptions: {globals: globals.node}},
];
