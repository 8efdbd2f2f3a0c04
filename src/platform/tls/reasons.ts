import type { TLSSocket } from 'node:tls';

/** Says why the certificate of a peer was not accepted. */
export function describeRejection(peer: 'client' | 'server', stream: TLSSocket): string {
  // Node's types declare an error, but it is OpenSSL's code.
  const code = String(stream.authorizationError);
  return `the ${peer}'s certificate ${REJECTIONS[code] ?? UNTRUSTED} (${code})`;
}

/** Says what an error of a TLS socket means. */
export function describeFailure({ code, reason, message }: Error & { code?: string; reason?: string }): string {
  const found = FAILURES.find(([pattern]) => pattern.test(code ?? message));
  return found?.[1] ?? reason ?? message;
}

const UNTRUSTED = 'is not signed by an authority of the trust store';

const REJECTIONS: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'or one of its issuers has expired',
  CERT_NOT_YET_VALID: 'or one of its issuers is not valid yet',
  INVALID_PURPOSE:
    'or one of its issuers is not meant for this use; the extended key usage of a client needs clientAuth, that of a ' +
    'server serverAuth, a key usage needs digitalSignature, and an issuer needs CA:TRUE',
  PATH_LENGTH_EXCEEDED: 'has more intermediate authorities than the pathlen of one of its issuers allows',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: `${UNTRUSTED}, or came without its intermediate certificates`,
  // Without key identifiers, OpenSSL finds an issuer by its subject alone. Java tries all that fit.
  CERT_SIGNATURE_FAILURE: `${UNTRUSTED}, or two authorities there have the same subject`,
  DEPTH_ZERO_SELF_SIGNED_CERT: `${UNTRUSTED}, or has the same subject as its authority`,
  // Node has no names for these complaints of OpenSSL.
  UNSPECIFIED:
    'or one of its issuers is refused, probably for a signature with SHA-1, an RSA key below 2048 bits, a name constraint or an unknown critical extension',
};

const FAILURES: readonly (readonly [RegExp, string])[] = [
  [
    /^ECONNRESET|^EPIPE/,
    'the peer has closed the connection in the handshake; it may have just stopped, not use TLS, or not trust this side',
  ],
  [/WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG/, 'the peer does not speak TLS'],
  [/PEER_DID_NOT_RETURN_A_CERTIFICATE/, 'the client has no certificate, but ssl.client.auth requires one'],
  [/ALERT_CERTIFICATE_REQUIRED/, 'the server requires a certificate; set ssl.keystore.location'],
  [/ALERT_(?:UNKNOWN_CA|\w+_CERTIFICATE|CERTIFICATE_)/, 'the peer does not accept the certificate of this side'],
  [/UNSUPPORTED_PROTOCOL|ALERT_PROTOCOL_VERSION/, 'the peer speaks none of ssl.enabled.protocols'],
  [
    /ALERT_HANDSHAKE_FAILURE/,
    'the peer has refused the handshake; it may require a certificate, or a cipher suite that ssl.cipher.suites lacks',
  ],
  [/KEY_TOO_SMALL/, 'a key is too short; RSA needs at least 2048 bits'],
  [/NO_SHARED_CIPHER/, 'the peer offers no cipher suite that fits ssl.cipher.suites and the key'],
];
