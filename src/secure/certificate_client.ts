import { isSameDigest } from '../base/same_digest.ts';
import { visibleText } from '../base/visible_text.ts';
import { addressText, type Address } from '../config/address.ts';
import { signWith, type NodeCredentials } from '../platform/tls/node_credentials.ts';
import type { TlsSettings } from '../port/tls.ts';
import { ApiKey } from '../protocol/api_keys.ts';
import { FINAL_JOIN_ERROR_MIN, JoinError } from '../protocol/schema/millrace/20001_join.ts';
import {
  ISSUE_CERTIFICATE,
  type IssueCertificateRequest,
  type IssueCertificateResponse,
} from '../protocol/schema/millrace/20010_issue_certificate.ts';
import { keyOfToken, Proofs, Verifier } from '../seeds/joiner/proofs.ts';
import {
  factsOfCertificate,
  factsOfCertificateRequest,
  textOf,
  type ProofPorts,
} from '../seeds/joiner/proven_facts.ts';
import { Connection } from '../tools/common/connection.ts';
import { CLOSED, NoResponse, SECURE_WITHOUT_CLUSTER } from '../tools/common/no_response.ts';

/** What the new certificate shall say. */
export type Wish = Pick<IssueCertificateRequest, 'directoryId' | 'hosts' | 'publicKey'>;
export type Issued = Omit<NodeCredentials, 'key'>;

export interface NotIssued {
  /** From a `CertificateQuestion`, this is the rest of a sentence that begins with the controller's address. */
  readonly why: string;
  /** Whether a controller has said no, so that waiting will not help. */
  readonly isRefusal: boolean;
}

/** Asks one controller for a certificate. */
export type CertificateQuestion = (controller: Address, wish: Wish) => Promise<Issued | NotIssued>;

/** Asks one controller after the other, until one issues the certificate. */
export async function askEach(
  controllers: readonly Address[],
  question: CertificateQuestion,
  wish: Wish,
): Promise<Issued | NotIssued> {
  // The controllers for each reason, because most of them give the same.
  const reasons = new Map<string, string[]>();
  let isRefusal = false;
  for (const controller of controllers) {
    const outcome = await question(controller, wish);
    if (!('why' in outcome)) return outcome;
    reasons.set(outcome.why, [...(reasons.get(outcome.why) ?? []), addressText(controller)]);
    isRefusal ||= outcome.isRefusal;
  }
  const texts = [...reasons].map(([why, at]) => `${at.length > 1 ? 'each of ' : ''}${at.join(', ')} ${why}`);
  return { why: texts.join('; '), isRefusal };
}

/**
 * Asks with a join token. The node does not know the authority yet, so it accepts any server. It then believes the response
 * only if that proves, for this TLS session, that the server knows the token.
 */
export function askWithToken(ports: ProofPorts, tls: TlsSettings, token: string): CertificateQuestion {
  const [tokenId = '', secret = ''] = token.split('.');
  const proofs = new Proofs(ports, keyOfToken(ports, secret));
  const unverified = { ...tls, keys: null, trust: null, acceptsAnyServer: true };
  return (controller, wish) =>
    converse(controller, unverified, async (ask, binding) => {
      const request = { ...wish, tokenId, certificate: '' };
      const first = await ask(request, NO_BYTES);
      if (first instanceof NoResponse || first.errorCode !== JoinError.NEEDS_PROOF) return notIssued(first);
      const response = await ask(request, proofs.sign(first.salt, binding, factsOfCertificateRequest(request)));
      if (response instanceof NoResponse || response.errorCode !== JoinError.NONE) return notIssued(response);
      const verifier = new Verifier(ports, proofs.verifierFor(first.salt));
      if (isSameDigest(response.proof, verifier.authenticate(binding, factsOfCertificate(response)))) return response;
      return { why: 'does not prove that it knows the token', isRefusal: true };
    });
}

/** Asks with the key of the present certificate. The handshake does not show that certificate, as it may have expired. */
export function askForRenewal(ports: ProofPorts, tls: TlsSettings, present: NodeCredentials): CertificateQuestion {
  return (controller, wish) =>
    converse(controller, { ...tls, keys: null }, async (ask, binding) => {
      const request = { ...wish, tokenId: '', certificate: present.certificate };
      const proof = signWith(present, textOf(ports, binding, factsOfCertificateRequest(request)));
      const response = await ask(request, proof);
      return response instanceof NoResponse || response.errorCode !== JoinError.NONE ? notIssued(response) : response;
    });
}

type Ask = (
  request: Omit<IssueCertificateRequest, 'proof' | 'channelBinding'>,
  proof: Uint8Array,
) => Promise<IssueCertificateResponse | NoResponse>;

async function converse(
  controller: Address,
  tls: TlsSettings,
  talk: (ask: Ask, channelBinding: Uint8Array) => Promise<Issued | NotIssued>,
): Promise<Issued | NotIssued> {
  using opened = new DisposableStack();
  const settings = { servers: [controller], link: { tls, login: null }, ...CLIENT };
  const connection = await Connection.open(controller, settings, opened);
  if (connection instanceof NoResponse) return notIssued(connection);
  const ask: Ask = async (request, proof) => {
    const response = await connection.ask(ISSUE_CERTIFICATE, () => ({ ...request, proof, channelBinding: NO_BYTES }));
    if (response !== CLOSED || connection.lists(ApiKey.IssueCertificate)) return response;
    // A listener for clients does not list this request either.
    return connection.lacksClusterFor(ApiKey.IssueCertificate) ? SECURE_WITHOUT_CLUSTER : NO_CONTROLLER;
  };
  const { channelBinding } = connection;
  return channelBinding === null
    ? { why: 'has closed the connection', isRefusal: false }
    : await talk(ask, channelBinding);
}

function notIssued(response: IssueCertificateResponse | NoResponse): NotIssued {
  if (response instanceof NoResponse) return { why: response.bareReason, isRefusal: false };
  const { errorCode, errorMessage } = response;
  const isRefusal = errorCode >= FINAL_JOIN_ERROR_MIN && errorCode !== JoinError.NOT_SUPPORTED;
  return { why: `says: ${visibleText(errorMessage ?? `error ${errorCode}`)}`, isRefusal };
}

const NO_CONTROLLER = new NoResponse(
  'issues no certificates; if clients connect there, name the port for controllers in millrace.seeds',
);
const CLIENT = { clientId: 'millrace-joining', requestTimeoutMs: 5000 };
const NO_BYTES = new Uint8Array();
