// The stores and archives of the releases before the last one.
import { RELEASES } from '../../support/releases/checkout.ts';
import { storedDataContract } from './stored-data.contract.ts';

storedDataContract(RELEASES.slice(0, -1));
