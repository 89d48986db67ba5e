// Settings: their sources and precedence. All errors are reported together.
import { describe, expect, it } from 'vitest';
import { loadOperatorSettings, operatorVariables } from '../../../../operator/settings.ts';
import { loadSettings, printSettings, serverVariables } from '../../../../src/runtime/config/load-settings.ts';
import type { SettingsSources } from '../../../../src/runtime/config/load-settings.ts';
import { flagOf, variableOf } from '../../../../src/runtime/config/setting.ts';
import { SettingsError } from '../../../../src/runtime/config/settings-error.ts';
import { SETTING_KEYS } from '../../../../src/runtime/config/settings.ts';

function load(sources: Partial<SettingsSources>): ReturnType<typeof loadSettings> {
  return loadSettings({ flags: {}, environment: {}, file: null, ...sources });
}

function problemsOf(sources: Partial<SettingsSources>): readonly string[] {
  try {
    load(sources);
  } catch (error) {
    expect(error).toBeInstanceOf(SettingsError);
    return (error as SettingsError).problems;
  }
  throw new Error('expected the settings to be refused');
}

const file = (content: unknown): SettingsSources['file'] => ({ path: 'graveyar.json', text: JSON.stringify(content) });

describe('settings', () => {
  it('have defaults that need no configuration', () => {
    const settings = load({});
    expect(settings).toMatchObject({ dataDirectory: './data', host: '127.0.0.1', port: 4000, gracePeriod: 10_000 });
    expect(settings.segmentSize).toBe(64 * 1024 * 1024);
    expect(settings.tlsKey).toBeNull();
  });

  it('prefer flags to the environment, the environment to the file, and the file to defaults', () => {
    const all = {
      flags: { port: '1001' },
      environment: { GRAVEYAR_PORT: '1002', GRAVEYAR_HOST: '127.0.0.2' },
      file: file({ port: 1003, host: '127.0.0.3', metricsPort: 2003 }),
    };
    const settings = load(all);
    expect([settings.port, settings.host, settings.metricsPort]).toEqual([1001, '127.0.0.2', 2003]);
    expect(settings.metricsHost).toBe('127.0.0.1');
  });

  it('refuse a CQL database without its engine, so that no server creates a local store', () => {
    const flags = { cqlContactPoints: 'db:9042', cqlKeyspace: 'shop', cqlDatacenter: 'dc1' };
    expect(problemsOf({ flags })).toEqual(['--cql-contact-points or GRAVEYAR_CQL_CONTACT_POINTS: needs --storage cql']);
    expect(load({ flags: { ...flags, storage: 'cql' } }).storage).toBe('cql');
  });

  it('derive every name from the key', () => {
    expect(flagOf('dataDirectory')).toBe('--data-directory');
    expect(variableOf('dataDirectory')).toBe('GRAVEYAR_DATA_DIRECTORY');
  });

  it('report all errors at once, each with its source, its value and its rule', () => {
    const problems = problemsOf({
      flags: { port: '70000', gracePeriod: '5' },
      environment: { GRAVEYAR_LOG_LEVEL: 'loud', GRAVEYAR_PROT: '1', PATH: '/bin' },
      file: file({ segmentSize: '64XB', dataDirectroy: 'x', host: 7 }),
    });
    expect(problems).toEqual([
      'GRAVEYAR_PROT: no such setting; did you mean GRAVEYAR_PORT?',
      '"dataDirectroy" in graveyar.json: no such setting; did you mean dataDirectory?',
      '"host" in graveyar.json: 7 must be non-empty text',
      '--port: "70000" must be a whole number from 0 to 65535',
      'GRAVEYAR_LOG_LEVEL: "loud" must be one of silent, fatal, error, warn, info, debug',
      '--grace-period: "5" must be a duration like "250ms", "5s" or "1m" from 0ms to 1h',
      '"segmentSize" in graveyar.json: "64XB" must be a size like "64MiB" from 1MiB to 1GiB',
    ]);
  });

  it('read words and booleans as people type them, and an empty variable as not set', () => {
    const environment = { GRAVEYAR_LOG_LEVEL: 'WARNING', GRAVEYAR_AUTHENTICATION: 'TRUE\r', GRAVEYAR_PORT: '' };
    const flags = { workers: 'Auto', cqlConsistency: 'LOCAL_QUORUM', waitForCluster: 'off' };
    expect(load({ flags, environment, file: file({ port: 4100, insecure: 1 }) })).toMatchObject({
      ...{ logLevel: 'warn', authentication: true, port: 4100, insecure: true },
      ...{ workers: 'auto', cqlConsistency: 'local-quorum', waitForCluster: false },
    });
  });

  it('read on and off after YAML has made booleans of them', () => {
    expect(load({ flags: { web: 'true', logLevel: 'false' } })).toMatchObject({ web: 'on', logLevel: 'silent' });
    expect(load({ file: file({ web: false }) })).toMatchObject({ web: 'off' });
    expect(() => load({ file: file({ logFormat: true }) })).toThrow(SettingsError);
  });

  it.each(['VERSION', 'HOME', 'USER', 'IMAGE_TAG', 'POSITION'])('only warn of GRAVEYAR_%s', (name) => {
    const environment = { [`GRAVEYAR_${name}`]: 'x' };
    expect(load({ environment })).toEqual(load({}));
    expect(serverVariables(environment).warnings).toEqual([`GRAVEYAR_${name}: no such setting; it is ignored`]);
  });

  it.each([
    ['AUTH', 'AUTHENTICATION'],
    ['AUTHENTIFCATON', 'AUTHENTICATION'],
    ['DATA_DIR', 'DATA_DIRECTORY'],
    ['LOGLEVEL', 'LOG_LEVEL'],
    ['CONFG', 'CONFIG'],
  ])('refuse the misspelt GRAVEYAR_%s', (name, meant) => {
    expect(problemsOf({ environment: { [`GRAVEYAR_${name}`]: 'x' } })).toEqual([
      `GRAVEYAR_${name}: no such setting; did you mean GRAVEYAR_${meant}?`,
    ]);
  });

  it('of the operator follow the same rules', () => {
    const environment = {
      OPERATOR_LOG_LEVEL: 'DEBUG',
      OPERATOR_RELIST: '1h30m',
      OPERATOR_RESYNC: '',
      OPERATOR_VERSION: '1',
    };
    expect(loadOperatorSettings({}, environment)).toMatchObject({
      logLevel: 'debug',
      relist: 5_400_000,
      resync: 10_000,
    });
    expect(operatorVariables(environment).warnings).toHaveLength(1);
    expect(() => loadOperatorSettings({}, { OPERATOR_RESINC: '1s' })).toThrow(SettingsError);
  });

  it('validate overridden values too', () => {
    const problems = problemsOf({ flags: { port: '4000' }, environment: { GRAVEYAR_PORT: 'x' } });
    expect(problems).toEqual(['GRAVEYAR_PORT: "x" must be a whole number from 0 to 65535']);
  });

  it('accept exactly the values of a range', () => {
    expect(load({ flags: { port: '0', gracePeriod: '0s', segmentSize: '1MiB' } }).segmentSize).toBe(1024 * 1024);
    expect(load({ flags: { port: '65535', gracePeriod: '1h' } }).gracePeriod).toBe(3_600_000);
    expect(problemsOf({ flags: { port: '65536', gracePeriod: '3601s', segmentSize: '1048575B' } })).toHaveLength(3);
    expect(problemsOf({ flags: { port: '-1' } })).toHaveLength(1);
  });

  it('reject a file that is not a JSON object', () => {
    expect(problemsOf({ file: { path: 'a.json', text: '{' } })[0]).toContain('a.json: not valid JSON');
    expect(problemsOf({ file: file([]) })[0]).toContain('must contain one JSON object');
  });

  it('take all TLS files from one directory, except those that are given', () => {
    const settings = load({ flags: { tlsDirectory: '/tls', tlsClientAuthority: '/clients.pem' } });
    expect(settings).toMatchObject({
      ...{ tlsCertificate: '/tls/tls.crt', tlsKey: '/tls/tls.key', tlsAuthority: '/tls/ca.crt' },
      tlsClientAuthority: '/clients.pem',
      ...{ peerTlsCertificate: '/tls/tls.crt', peerTlsKey: '/tls/tls.key', peerTlsAuthority: '/tls/ca.crt' },
    });
    expect(load({ file: { path: 'f', text: printSettings(settings) } })).toEqual(settings);
  });

  it('reject invalid combinations', () => {
    expect(problemsOf({ flags: { tlsKey: 'k.pem' } })[0]).toContain('--tls-certificate and --tls-key');
    expect(problemsOf({ flags: { tlsClientAuthority: 'k.pem' } })[0]).toContain('--tls-client-authority');
    expect(problemsOf({ flags: { port: '5000', metricsPort: '5000' } })[0]).toContain('must differ');
    expect(load({ flags: { port: '0', metricsPort: '0' } }).port).toBe(0);
    expect(problemsOf({ flags: { segmentSize: '64MiB', logSize: '63MiB' } })[0]).toContain('--log-size');
    expect(problemsOf({ flags: { userCalls: '9' } })[0]).toContain('need --authentication');
    expect(load({ flags: { authentication: true, userCalls: '9', userAppendBytes: '1MiB' } }).userCalls).toBe(9);
    expect(problemsOf({ flags: { audit: 'appends' } })[0]).toContain('need --authentication');
    expect(problemsOf({ flags: { auditRetention: '90d' } })[0]).toContain('need --authentication');
    expect(load({ flags: { authentication: true, audit: 'appends' } }).auditRetention).toBe(0);
    expect(load({ flags: { segmentSize: '2MiB', logSize: '2MiB' } }).logSize).toBe(2 * 1024 * 1024);
  });

  it('ignore the variables that Kubernetes sets for a Service named graveyar', () => {
    const environment = {
      GRAVEYAR_PORT: 'tcp://10.0.0.1:4000',
      GRAVEYAR_SERVICE_HOST: '10.0.0.1',
      GRAVEYAR_SERVICE_PORT: '4000',
      GRAVEYAR_SERVICE_PORT_GRPC: '4000',
      GRAVEYAR_PORT_4000_TCP: 'tcp://10.0.0.1:4000',
      GRAVEYAR_PORT_4000_TCP_ADDR: '10.0.0.1',
    };
    expect(load({ environment }).port).toBe(4000);
  });

  it('never show secrets, neither printed nor in errors', () => {
    const settings = load({ environment: { GRAVEYAR_ADMIN_PASSWORD: 'correct horse' } });
    expect(settings.adminPassword).toBe('correct horse');
    expect(printSettings(settings)).not.toContain('horse');
    const wrong = problemsOf({ file: file({ adminPassword: { text: 'correct horse' } }) });
    expect(wrong).toEqual(['"adminPassword" in graveyar.json: the value must be non-empty text']);
  });

  it('round-trip when they are printed', () => {
    const settings = load({ flags: { gracePeriod: '90s', segmentSize: '3MiB', logSize: '12MiB', port: '0' } });
    const printed = printSettings(settings);
    expect(printed).toContain('"gracePeriod": "90s"');
    expect(load({ file: { path: 'printed', text: printed } })).toEqual(settings);
    expect(Object.keys(JSON.parse(printed) as object)).toEqual(SETTING_KEYS.filter((key) => settings[key] !== null));
  });
});
