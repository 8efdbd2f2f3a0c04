/** Recognises a certificate's subject or a Kerberos name as other tools print it. Such a principal in an ACL or in `super.users` matches nobody. */

/** Completes the sentence "the principal …" if its subject is misspelled. Otherwise returns null. */
export function subjectMistake(principal: string): string | null {
  if (LABELLED_SUBJECT.test(principal)) {
    const type = principal.startsWith('User:') ? '' : ', and begin with User:';
    return `matches no certificate; leave out the label before the subject${type}`;
  }
  if (!/^\s*User:/.test(principal)) return null;
  if (principal.startsWith('User:subject=')) {
    return 'matches no certificate; leave out subject=, which OpenSSL prints before the name';
  }
  if (SPACED_SUBJECT.test(principal)) {
    return `matches no certificate, because of the spaces around , or =; ${SUBJECT_ADVICE}`;
  }
  if (LOGGED_COMMA.test(principal)) {
    return 'matches no certificate; the log doubles each backslash, so write one before a comma';
  }
  if (FOREIGN_SUBJECT.test(principal) || OPENSSL_SPELLING.test(principal)) {
    return 'matches no certificate; write its subject as the audit log shows it';
  }
  return null;
}

/**
 * Completes the same sentence if a name has a realm, as `klist` shows it. Otherwise returns null. Capitals tell a realm from the
 * domain of an email address.
 */
export function realmMistake(name: string): string | null {
  if (!/^[^=@]+@[A-Z][A-Z\d._-]*$/.test(name)) return null;
  return "matches no Kerberos user, because a user's name never has a realm; by default, it is the part before / or @";
}

export const SUBJECT_ADVICE =
  "write what 'openssl x509 -noout -subject -nameopt RFC2253 -in FILE' prints after subject=";
const SPACED_SUBJECT = /[^\\], +[A-Z]+ ?=|^User:[A-Z]+ =/;
/** A subject as OpenSSL or Windows prints it. Java spells these attributes otherwise. */
const FOREIGN_SUBJECT = /^User:\/\w+=|[:,](?:emailAddress|serialNumber|postalCode|title|E|S|SN|GN)=/i;
/** Even with `-nameopt RFC2253`, OpenSSL escapes the bytes beyond ASCII, and has names for more attributes than Java has. */
const OPENSSL_SPELLING = /^[^=]*=.*\\[C-F][\dA-F]\\[89AB][\dA-F]|^(?=.*[:,+]CN=)(?:User:|.*[^\\][,+])[a-z][A-Za-z]*=/;
/** A line of `keytool -list -v` or `openssl x509 -text`. */
const LABELLED_SUBJECT = /^(?:User:)?\s*(?:Owner|Subject): +\w+ ?=/;
/** An escaped comma as the log quotes it. In a subject, an attribute would have to follow. */
const LOGGED_COMMA = /[^\\]\\\\,(?![\w.]+=)/;
