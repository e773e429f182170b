// The observability module shows operators what a member is doing: logs, process metrics, traces, debug
// endpoints, and the server side of the web console.

export { consoleRoutes } from "./console/console-routes.js";
export { MemberConsole } from "./console/member-console.js";
export { type ConsoleOptions, type ServedConsole, serveConsole } from "./console/serve-console.js";
export { debugRoutes } from "./debug-routes.js";
export { deploymentMetric } from "./deployment-metric.js";
export { DiskMetrics, directoriesOf } from "./disk-metrics.js";
export { AUDIT_STREAMS, openAuditOutput } from "./logging/audit-output.js";
export { checkRotated, JOURNAL, type LogSink, logFiles, parseRotation } from "./logging/log-file.js";
export { createLogger, ZapShapedLogger } from "./logging/logger.js";
export { openFilesMax, processMetrics } from "./process-metrics.js";
export { traceCalls } from "./tracing/call-spans.js";
export { parseCollector, SpanExporter } from "./tracing/span-exporter.js";
