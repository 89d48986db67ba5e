/**
 * Builds the programs and installs the packages of the Kubernetes tests, if necessary. A separate
 * step, so that it does not count towards the time limit of a test.
 */
import { helmProgram } from './binaries.ts';
import { ensureRegistryPackages } from './debian-packages.ts';
import { prepareNode } from './node/node.ts';

await prepareNode();
await helmProgram();
ensureRegistryPackages();
