// Ends the process with one sentence if its Node is too old. It is written in JavaScript, because
// an old Node cannot run TypeScript.
const REQUIRED = '26.15';

if (process.versions.node.localeCompare(REQUIRED, 'en', { numeric: true }) < 0) {
  console.error(`graveyar: needs Node ${REQUIRED} or later, but this is Node ${process.versions.node}`);
  process.exit(1);
}
