import { join } from 'node:path';

/** Directory with the foreign clients that `test/clients/prepare.sh` installs. */
export const clientsDirectory = process.env['MILLRACE_CLIENTS'] ?? '/tmp/millrace-clients';

/** Release of Apache Kafka whose broker, tools and Java client the tests use: 4.3.1 or 4.4.0. */
export const kafkaRelease = process.env['MILLRACE_TEST_KAFKA'] ?? '4.3.1';
export const isKafka43 = kafkaRelease.startsWith('4.3');
export const kafkaLibraries = join(clientsDirectory, isKafka43 ? 'kafka' : `kafka-${kafkaRelease}`);

/**
 * Options for a Java process whose class path begins with `kafkaLibraries`. It runs too briefly for optimized code to pay.
 * The archive of classes halves the time of a start. Java does without it if it is missing or does not fit, and must
 * not report that in the output that a test reads.
 */
export const quickJava = [
  '-XX:TieredStopAtLevel=1',
  '-XX:+UseSerialGC',
  `-XX:SharedArchiveFile=${kafkaLibraries}.jsa`,
  '-Xlog:cds*=off',
];
