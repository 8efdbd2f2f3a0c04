import type { JsonSchema } from '@valibot/to-json-schema';

import { apiFailure } from '../../admin/shapes/session.ts';
import { programVersion } from '../../platform/program_files.ts';
import { fieldsOf, hasBody, jsonSchemaOf, withoutFields } from './inputs.ts';
import type { Declared } from './route.ts';

/** Describes the operations in OpenAPI 3.1, from the schemas that check them. */
export function describeApi(prefix: string, routes: readonly Declared<unknown, unknown>[]): object {
  const paths: Record<string, Record<string, object>> = {};
  for (const route of routes) {
    (paths[route.path.replace(/:(\w+)/g, '{$1}')] ??= {})[route.method.toLowerCase()] = operationOf(route);
  }
  const failure = {
    description: 'Why the request has failed',
    content: { [JSON_TYPE]: { schema: jsonSchemaOf(apiFailure, 'output') } },
  };
  const description = {
    openapi: '3.1.0',
    info: { title: 'Millrace', version: programVersion() },
    servers: [{ url: prefix }],
    security: [{ password: [] }, { token: [] }, {}],
    paths,
    components: {
      securitySchemes: { password: { type: 'http', scheme: 'basic' }, token: { type: 'http', scheme: 'bearer' } },
      responses: { failure },
    },
  };
  return JSON.parse(JSON.stringify(description, withWidth)) as object;
}

/** Without a format, generators of clients choose 32 bits, which would round offsets. */
function withWidth(_key: string, part: JsonSchema | null | undefined): JsonSchema | null | undefined {
  if (part?.type === 'integer') return { ...part, format: 'int64' };
  return part?.type === 'number' ? { ...part, format: 'double' } : part;
}

function operationOf(route: Declared<unknown, unknown>): object {
  const input = jsonSchemaOf(route.input, 'input');
  const inPath = Array.from(route.path.matchAll(/:(\w+)/g), ([, name]) => name!);
  const parameters = [...fieldsOf(input)].flatMap(([name, schema]) => {
    if (inPath.includes(name)) return [{ name, in: 'path', required: true, schema }];
    return hasBody(route) ? [] : [{ name, in: 'query', required: input.required?.includes(name) === true, schema }];
  });
  const [type, description] =
    'stream' in route ? ['text/event-stream', 'Events, each with such data'] : [JSON_TYPE, 'The result'];
  return {
    operationId: route.method.toLowerCase() + route.path.replace(/\W+(\w)/g, (_, first: string) => first.toUpperCase()),
    summary: route.summary,
    parameters,
    ...(hasBody(route) && {
      requestBody: { required: true, content: { [JSON_TYPE]: { schema: withoutFields(input, inPath) } } },
    }),
    responses: {
      200: { description, content: { [type]: { schema: jsonSchemaOf(route.output, 'output') } } },
      default: { $ref: '#/components/responses/failure' },
    },
  };
}

const JSON_TYPE = 'application/json';
