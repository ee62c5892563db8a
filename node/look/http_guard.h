// Request filter of the page's server: accepts only loopback host names, against DNS rebinding, and known paths. Pure;
// the texts are untrusted.
#ifndef NODE_LOOK_HTTP_GUARD_H
#define NODE_LOOK_HTTP_GUARD_H

#include <stdbool.h>
#include <stdint.h>

enum http_target {
    HTTP_NOTHING,
    HTTP_PAGE,
    HTTP_STATUS,
    HTTP_PEERS,
    HTTP_MAP,
    HTTP_RUNS,
    HTTP_RUN,  // /api/v1/runs/ID
    HTTP_LOG,  // /api/v1/runs/ID/log/FILE, with the complete id
    HTTP_EVENTS,
    HTTP_HEALTHZ,
    HTTP_READYZ,
    HTTP_METRICS,
    HTTP_MESH_METRICS,
    HTTP_LOAD,
    HTTP_HW,
};

enum { HTTP_RUN_SIZE = 65 };
#define HTTP_LOG_PART "/log/"  // before the file's name

// Does a Host header (NULL: none) name this server: localhost, 127.0.0.1 or [::1], with its port?
bool http_host_allowed(const char *host, uint16_t port);
// The same with any port, since an ssh tunnel may begin at another one. A rebound name is still refused.
bool http_host_is_loopback(const char *host);
// Does a request come from the page that it is sent to, or (NULL) from none? Pages on other local ports are strangers.
bool http_origin_allowed(const char *origin, const char *host);
// The target of a path. If there is a run's id or its beginning, `run` receives it in lower-case hex.
enum http_target http_target_of(const char *path, char run[HTTP_RUN_SIZE]);
// Does an Accept-Encoding header (NULL: none) allow gzip?
bool http_gzip_allowed(const char *accept);

#endif
