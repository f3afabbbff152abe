/**
 * Alert rules and a Grafana dashboard for Synod's metrics, as data that can be adapted before it is written to a file.
 *
 * @packageDocumentation
 */
export { type AlertDefinition, alertDefinitions, prometheusRules } from './monitoring/alerts.js';
export { grafanaDashboard } from './monitoring/grafana.js';
