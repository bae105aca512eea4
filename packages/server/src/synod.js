#!/usr/bin/env node
/**
 * Starts `synod` with the compile cache on before the first file of TypeScript is read: see compile-cache.js. Imports nothing
 * before it has looked at Node's version, because an older Node cannot even read the other files.
 */
const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
if (major < 22 || (major === 22 && minor < 18))
  refuse(`Node.js 22.18 or newer, and this is ${process.version}`);
if (major === 23 && minor < 6) refuse(`Node.js 22.18, or 23.6 and newer, and this is ${process.version}`);
// The package has only JavaScript. Some distributions build Node without its support of TypeScript.
if (import.meta.url.endsWith('/src/synod.js') && !process.features.typescript)
  refuse(`a Node.js that runs TypeScript to start from a clone, and ${process.execPath} does not`);
await import('./compile-cache.js');
await import('./main.ts');

/** @param {string} need */
function refuse(need) {
  process.stderr.write(`synod needs ${need}: https://nodejs.org\n`);
  process.exit(1);
}
