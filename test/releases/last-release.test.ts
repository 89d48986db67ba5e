// The stores, archives and clusters of the last release. Every run of CI has this file, so it does
// not grow with the number of releases.
import { RELEASES } from '../support/releases/checkout.ts';
import { storedDataContract } from './stored-data.contract.ts';
import { upgradeContract } from './upgrade.contract.ts';

storedDataContract(RELEASES.slice(-1));
upgradeContract(RELEASES.slice(-1));
