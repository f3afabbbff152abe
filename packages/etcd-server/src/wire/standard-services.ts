/** The services that gRPC servers offer besides their own: health and reflection. */
import {
  encode,
  type Field,
  files,
  messageType,
  methods,
  RpcError,
  type SchemaFile,
  type StandardServices,
  status,
  type Wire,
} from '@synod/etcd-client/internal/wire';
import { systemScheduler } from '@synod/node/internal';
import { visitInSlices } from '../slices.js';

const serving = 1;
const notServing = 2;
const serviceUnknown = 3;
const pollMs = 250;

/**
 * Returns the handlers. Every service reports the same status as the server as a whole. In the health protocol, an
 * empty service name stands for the whole server.
 */
export function healthService(isServing: () => boolean): StandardServices['Health'] {
  const statusOf = (service: string): number => {
    if (service !== '' && !methods.some((method) => method.service === service)) return serviceUnknown;
    return isServing() ? serving : notServing;
  };
  const reports = new Set<() => void>();
  let timer: NodeJS.Timeout | undefined;
  const poll = (): void => {
    timer = reports.size > 0 ? timer?.refresh() : undefined;
    visitInSlices(systemScheduler, reports, (report) => report());
  };
  return {
    Check({ service }) {
      const current = statusOf(service);
      if (current === serviceUnknown) throw new RpcError(status.notFound, 'unknown service');
      return { status: current };
    },
    Watch(sink) {
      let service = '';
      let reported: number | undefined;
      const report = (): void => {
        const current = statusOf(service);
        if (current !== reported) sink.write({ status: current });
        reported = current;
      };
      return {
        onMessage(request) {
          service = request.service;
          reports.add(report);
          timer ??= setTimeout(poll, pollMs).unref();
          report();
        },
        onClose: () => void reports.delete(report),
      };
    },
  };
}

// The gRPC reflection service, from which tools such as grpcurl get the schema.

/** The values of `FieldDescriptorProto.Type` and `FieldDescriptorProto.Label`. */
const fieldTypes: Record<Field['kind'], number> = {
  int64: 3,
  bigint64: 3,
  uint64: 4,
  biguint64: 4,
  int32: 5,
  bool: 8,
  string: 9,
  message: 11,
  bytes: 12,
  uint32: 13,
  enum: 14,
};
const fieldLabels = { optional: 1, repeated: 3 };

/** The handlers. */
export const reflectionService: StandardServices['ServerReflection'] = {
  ServerReflectionInfo: (sink) => ({
    onMessage(request) {
      sink.write({ validHost: request.host, originalRequest: request, ...answer(request) });
    },
    onHalfClose: () => sink.end(),
  }),
};

function answer({
  listServices,
  fileByFilename,
  fileContainingSymbol,
}: Wire<'ServerReflectionRequest'>): Wire<'ServerReflectionResponse'> {
  if (listServices !== undefined) {
    const names = new Set(methods.map(({ service }) => service));
    return { listServicesResponse: { service: [...names].map((name) => ({ name })) } };
  }
  const found = new Set(
    files.filter((file) => file.name === fileByFilename || declares(file, fileContainingSymbol)),
  );
  if (found.size === 0) return { errorResponse: { errorCode: status.notFound, errorMessage: 'not found' } };
  for (const { imports } of found) for (const file of files) if (imports.includes(file.name)) found.add(file);
  const fileDescriptorProto = [...found].map((file) => encode('FileDescriptor', describeFile(file)));
  return { fileDescriptorResponse: { fileDescriptorProto } };
}

function declares(file: SchemaFile, symbol = ''): boolean {
  if (!symbol.startsWith(`${file.package}.`)) return false;
  const [name = ''] = symbol.slice(file.package.length + 1).split('.', 1);
  return (
    Object.hasOwn(file.services, name) || Object.hasOwn(file.messages, name) || `.${symbol}` in file.enums
  );
}

function describeFile(file: SchemaFile): Wire<'FileDescriptor'> {
  return {
    name: file.name,
    package: file.package,
    dependency: file.imports,
    syntax: 'proto3',
    messageType: Object.keys(file.messages).map((name) => describeMessage(file, name)),
    enumType: describeEnums(file, `.${file.package}`),
    service: Object.entries(file.services).map(([service, rows]) => ({
      name: service,
      method: rows.map(([name, kind, request, response]) => ({
        name,
        inputType: messageType(request).fullName,
        outputType: messageType(response).fullName,
        clientStreaming: kind === 'bidirectional',
        serverStreaming: kind !== 'unary',
      })),
    })),
  };
}

function describeMessage(file: SchemaFile, name: string): Wire<'MessageDescriptor'> {
  const { fields, fullName } = messageType(name);
  const oneofs = [...new Set(fields.flatMap(({ oneof }) => oneof ?? []))];
  return {
    name,
    enumType: describeEnums(file, fullName),
    oneofDecl: oneofs.map((oneof) => ({ name: oneof })),
    field: fields.map((field) => ({
      name: field.name,
      jsonName: field.property,
      number: field.number,
      label: field.isRepeated ? fieldLabels.repeated : fieldLabels.optional,
      type: fieldTypes[field.kind],
      typeName: field.typeName,
      oneofIndex: field.oneof === undefined ? undefined : oneofs.indexOf(field.oneof),
    })),
  };
}

function describeEnums(file: SchemaFile, scope: string): Wire<'EnumDescriptor'>[] {
  return Object.entries(file.enums)
    .filter(([fullName]) => fullName.slice(0, fullName.lastIndexOf('.')) === scope)
    .map(([fullName, labels]) => ({
      name: fullName.slice(scope.length + 1),
      value: labels.map((name, number) => ({ name, number })),
    }));
}
