/**
 * A client for etcd with typed keys, watches, locks, leader election and service discovery.
 *
 * @packageDocumentation
 */
export {};
