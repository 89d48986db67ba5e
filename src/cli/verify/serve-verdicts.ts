/**
 * `graveyar verify --listen`: runs until it is stopped, and answers chaos tools by HTTP codes.
 *
 * Invariants: one read-back runs at a time, and a request gets one that began after it arrived. A
 * violation stays until `/start`.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { ServerResponse } from 'node:http';
import { listenFailure } from '../../runtime/exit/failure.ts';
import { delay } from '../../lib/clock.ts';
import { onAbort } from '../../lib/flow/abort.ts';
import type { HostPort } from '../../runtime/net/host-port.ts';
import type { SavedRuns } from '../../tools/verify/saved-runs.ts';
import type { Report } from '../../tools/verify/verifier.ts';
import { write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { reportText } from './verify-text.ts';

const CODES = { passed: 200, violated: 409, undecided: 503 };
/** The HTTP probes of Litmus can send only GET. */
const START_ROUTES = ['POST /start', 'GET /start'];
const CONNECTIONS_MAX = 64;
const TURN_MILLIS = 100;

/** Resolves when the command is interrupted. */
export async function serveVerdicts(
  runs: SavedRuns,
  place: HostPort,
  flags: { readonly duration: number; readonly json?: boolean },
  terminal: Terminal,
): Promise<void> {
  const { clock, stdout, interrupted } = terminal;
  /** The requests for the next read-back, and whether each begins an experiment. */
  const waiting = new Map<ServerResponse, boolean>();
  const server = createServer(({ method, url = '' }, response) => {
    const route = `${method} ${url.replace(/\?.*/s, '')}`;
    if (route === 'GET /status') {
      const report = runs.verifier.report();
      answer(response, report.violations.length === 0 ? CODES.passed : CODES.violated, report);
    } else if (START_ROUTES.includes(route) || route === 'GET /verdict') {
      waiting.set(response, START_ROUTES.includes(route));
      response.on('close', () => waiting.delete(response));
    } else answer(response, 404, { routes: [...START_ROUTES, 'GET /status', 'GET /verdict'] });
  });
  server.maxConnections = CONNECTIONS_MAX;
  // Without a host, Node listens everywhere, also on a machine without IPv6.
  await once(server.listen(place.port, place.host === '::' ? undefined : place.host), 'listening').catch(
    (error: unknown) => {
      throw listenFailure(error, '--listen', place.host, place.port);
    },
  );
  const judge = async (starts: boolean): Promise<Report> => {
    if (starts) runs.startExperiment();
    const report = await runs.verifier.judge();
    await (flags.json === true ? writeJson(stdout, report) : write(stdout, reportText(report)));
    return report;
  };
  onAbort(interrupted, () => runs.verifier.close());
  try {
    for (let since = clock.monotonicMillis(); ;) {
      await delay(clock, TURN_MILLIS, interrupted);
      runs.verifier.run.signal.throwIfAborted();
      const requests = [...waiting];
      if (requests.length === 0 && clock.monotonicMillis() - since < flags.duration) continue;
      const starts = requests.some(([, isStart]) => isStart);
      let report = await judge(starts);
      // What the first read-back finds was lost before the experiment.
      if (starts && runs.verifier.run.isBroken) report = await judge(true);
      for (const [response] of requests) answer(response, CODES[report.verdict], report);
      for (const [response] of requests) waiting.delete(response);
      if (requests.length > 0) continue;
      since = clock.monotonicMillis();
      // New streams keep the read-back short. The writers stop meanwhile, so no member may be away.
      if (report.undecided.length === 0) await runs.rotate();
    }
  } catch (error) {
    if (!interrupted.aborted) throw error;
  } finally {
    server.close().closeAllConnections();
  }
}

function answer(response: ServerResponse, code: number, body: object): void {
  response
    .writeHead(code, { 'content-type': 'application/json', 'cache-control': 'no-store' })
    .end(`${JSON.stringify(body)}\n`);
}
