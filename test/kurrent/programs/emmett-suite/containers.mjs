// Replaces Emmett's test containers with the server at CONNECTION_STRING.
import { EventStoreDBClient } from '@eventstore/db-client';

const { CONNECTION_STRING } = process.env;

export class EventStoreDBContainer {
  start = async () => this;
  stop = async () => {};
  getConnectionString = () => CONNECTION_STRING;
  getClient = () => EventStoreDBClient.connectionString(CONNECTION_STRING);
}

export const getSharedEventStoreDBTestContainer = async () => new EventStoreDBContainer();
export const releaseSharedEventStoreDBTestContainer = async () => {};
