// HTTP clients of exchanges: headers, bodies, access control and replies, with the callbacks for libmicrohttpd. The
// API's thread.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/clock.h"
#include "llm/node/serve/http/api_parts.h"
#include "llm/node/serve/http/backlog.h"
#include "llm/node/serve/http/base_url.h"
#include "llm/node/serve/http/chat_page.h"

enum { BLOCK = 16 << 10, PATH_SIZE = 256 };

static const char type_page[] = "text/html; charset=utf-8", type_text[] = "text/plain; charset=utf-8";

// ---- replies ----

static const char *header(const struct exchange *x, const char *name)
{
    return http_header(&x->api->library, x->connection, name);
}

static bool queue(struct exchange *x, unsigned status, const char *type, const char *policy,
                  struct MHD_Response *response)
{
    if (!response) return false;
    const struct http_library *l = &x->api->library;
    const char *origin = header(x, "Origin");
    const char *host = header(x, "Host");
    if (origin && access_origin(&x->api->access, host, origin)) {
        l->add_response_header(response, "Access-Control-Allow-Origin", origin);
        // Clients send their own headers, which browsers ask permission for.
        const char *wanted = header(x, "Access-Control-Request-Headers");
        l->add_response_header(response, "Access-Control-Allow-Headers",
                               wanted ? wanted : "Authorization, Content-Type");
        l->add_response_header(response, "Access-Control-Expose-Headers", "Retry-After, X-Mycel-Ignored");
        l->add_response_header(response, "Access-Control-Allow-Methods", "GET, POST, OPTIONS");
        l->add_response_header(response, "Vary", "Origin");
    }
    if (status == 401) l->add_response_header(response, "WWW-Authenticate", "Bearer");
    char retry[24];
    snprintf(retry, sizeof retry, "%llu", x->retry_s ? (unsigned long long)x->retry_s : 2ull);
    if (status == 503 || x->retry_s) l->add_response_header(response, "Retry-After", retry);
    if (x->request.ignored[0]) l->add_response_header(response, "X-Mycel-Ignored", x->request.ignored);
    // without this, nginx would buffer the stream
    if (x->begun) l->add_response_header(response, "X-Accel-Buffering", "no");
    x->api->answers[status / 100 % 6]++;
    return http_send(l, x->connection, status, type, policy, response) != MHD_NO;
}

static bool respond(struct exchange *x, unsigned status, const char *type, struct slice body)
{
    return queue(x, status, type, NULL,
                 x->api->library.create_response_from_buffer(body.size, (void *)body.data, MHD_RESPMEM_MUST_COPY));
}

static ssize_t read_stream(void *context, uint64_t at, char *out, size_t max)
{
    (void)at;
    return exchange_read(context, out, max);
}

static bool stream(struct exchange *x, const char *type)
{
    if (x->fd < 0) api_watch(x);
    x->api->library.set_connection_option(x->connection, MHD_CONNECTION_OPTION_TIMEOUT,
                                          (unsigned)STREAM_PACE_PATIENCE_S);
    return queue(x, 200, type, NULL,
                 x->api->library.create_response_from_callback(MHD_SIZE_UNKNOWN, BLOCK, read_stream, x, NULL));
}

static void suspend(struct exchange *x)
{
    if (x->fd < 0) api_watch(x);
    x->api->library.suspend_connection(x->connection);
}

static void resume(struct exchange *x)
{
    x->api->library.resume_connection(x->connection);
}

static uint64_t unread(const struct exchange *x)
{
    return backlog_bytes(x->api->teller, x->fd);
}

static const struct requester http_client = {.respond = respond,
                                             .stream = stream,
                                             .suspend = suspend,
                                             .resume = resume,
                                             .unread = unread,
                                             .is_guest = client_is_guest,
                                             .forwards = true};

// ---- the page ----

// Ollama's clients request this path to check that the server runs, and don't accept a page.
static bool takes_page(const char *accept)
{
    return !accept || strstr(accept, "text/html") || strstr(accept, "text/*") || strstr(accept, "*/*");
}

bool http_client_page(struct exchange *x)
{
    static const char runs[] = "Ollama is running";
    if (!takes_page(header(x, "Accept")))
        return respond(x, 200, type_text, (struct slice){(const uint8_t *)runs, sizeof runs - 1});
    return queue(x, 200, type_page, chat_policy, HTTP_PAGE_OF(&x->api->library, x->connection, chat));
}

// ---- requests ----

// Is it a path of Ollama's API? Its clients also add and remove models.
static bool is_ollamas(const char *path)
{
    static const char *const paths[] = {"/api/create", "/api/copy", "/api/delete", "/api/push", "/api/blobs/"};
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
        if (strncmp(path, paths[i], strlen(paths[i])) == 0) return true;
    return false;
}

static bool refuse_path(struct exchange *x, const char *path)
{
    char advice[192];
    const char *host = header(x, "Host");
    x->dialect = is_ollamas(path) ? &ollama_chat : base_url_advise(path, host ? host : "", advice);
    if (!x->dialect && strncmp(path, "/api/", 5) == 0) x->dialect = &ollama_chat;
    return request_refuse(&x->why, 404, NULL, NULL, "%s",
                          is_ollamas(path) ? "not found; 'mycel model' and 'mycel serve' manage models" : advice);
}

static bool take_route(struct exchange *x, const struct api_route *route, const char *path, const char *method)
{
    if (!route) return refuse_path(x, path);
    if (route->answer == http_client_page && strcmp(method, "GET") != 0)
        return request_refuse(&x->why, 405, NULL, NULL,
                              "method not allowed: this path takes GET; send questions to /v1/chat/completions, "
                              "/v1/messages or /api/chat");
    if (strcmp(method, route->method) != 0)
        return request_refuse(&x->why, 405, NULL, NULL, "method not allowed: this path takes %s", route->method);
    x->route = route;
    return exchange_take_path(x, path);
}

static bool may_ask(struct exchange *x)
{
    const struct api *a = x->api;
    const char *host = header(x, "Host");
    // Persons come under any name of this machine: has_key refuses others.
    if (!person_keys_any(a->access.persons) && !access_host(&a->access, host))
        return request_refuse(&x->why, 403, NULL, NULL, "the API is for this machine: use http://127.0.0.1:%u",
                              a->access.port);
    if (!access_origin(&a->access, host, header(x, "Origin")))
        return request_refuse(&x->why, 403, NULL, NULL, "origin not allowed (CORS); allow it with --allow-origin");
    return true;
}

// Removes doubled slashes, since programs join base URLs and paths with one too many.
static void take_path(const char *url, char path[PATH_SIZE])
{
    size_t size = 0;
    for (; *url && size + 1 < PATH_SIZE; url++)
        if (*url != '/' || !size || path[size - 1] != '/') path[size++] = *url;
    path[size - (size > 1 && path[size - 1] == '/')] = 0;
}

// Is the path open to everybody? The page itself asks for a key.
static bool is_open(const char *path)
{
    static const char *const paths[] = {"/", "/v1", "/health", "/v1/health"};
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
        if (strcmp(path, paths[i]) == 0) return true;
    return false;
}

// Anthropic's clients send the key in their own header.
static const char *key_of(const struct exchange *x)
{
    const char *key = access_bearer(header(x, "Authorization"));
    return key ? key : header(x, "x-api-key");
}

// Does the key, or the place from which the request comes, allow it? False: x->why has the error.
static bool has_key(struct exchange *x, const char *key)
{
    const struct access *a = &x->api->access;
    const char *host = header(x, "Host");
    if (x->person) return true;
    const bool free = !person_keys_any(a->persons) || (!client_is_guest(x) && access_host(a, host));
    if (access_key(a, key) && (a->key_count || free)) return true;
    return request_refuse(&x->why, 401, NULL, "invalid_api_key",
                          "missing or invalid API key: send Authorization: Bearer KEY");
}

// Tokens of the person's answers in progress, which the day doesn't have yet.
static uint64_t open_tokens(const struct exchange *x)
{
    uint64_t tokens = 0;
    for (const struct exchange *other = x->api->first; other; other = other->next) {
        if (other == x || !other->person || !hash_equal(&other->asker, &x->asker)) continue;
        const struct usage u = exchange_used(other);
        tokens += (u.cached < u.prompt ? u.prompt - u.cached : 0) + (uint64_t)u.output;
    }
    return tokens;
}

// A person's key has an end and a limit, and only asks models.
static bool take_person(struct exchange *x, const char *path, const char *method)
{
    struct person_keys *persons = x->api->access.persons;
    const uint64_t now_s = node_wall_s();
    const struct person_day today = person_day_of(now_s);
    char why[160];
    x->person = person_keys_find(persons, &x->asker, now_s, why);
    if (!x->person) return true;
    if (why[0]) return request_refuse(&x->why, 401, NULL, "invalid_api_key", "%s", why);
    if (strcmp(path, "/metrics") == 0)
        return request_refuse(&x->why, 403, NULL, NULL, "permission denied: a person's key can only query models");
    if (strcmp(method, "POST") != 0) return true;
    x->retry_s = person_keys_wait(persons, &x->asker, &today, now_s, open_tokens(x), why);
    return !x->retry_s || request_refuse(&x->why, 429, NULL, "rate_limit_exceeded", "%s", why);
}

static void take_headers(struct exchange *x, const char *url, const char *method)
{
    char path[PATH_SIZE];
    take_path(url, path);
    if (strcmp(method, "HEAD") == 0) method = "GET";  // the library omits the body
    const struct api_route *route = exchange_route(x, path, method);
    const char *key = key_of(x);
    const bool persons = person_keys_any(x->api->access.persons);
    if ((x->api->access.key_count || persons) && key) x->asker = hash_bytes(key, strlen(key));
    if (key && persons && !take_person(x, path, method)) return;
    if (!may_ask(x) || strcmp(method, "OPTIONS") == 0) return;
    if (is_open(path) || has_key(x, key)) take_route(x, route, path, method);
}

static enum MHD_Result take_body(struct exchange *x, const char *data, size_t size)
{
    struct api *a = x->api;
    x->body_size += size;
    if (x->body_size > API_IGNORED_MAX) return MHD_NO;
    if (x->why.status) return MHD_YES;
    if (x->body_size <= API_BODY_MAX && a->bodies + size > API_BODIES_MAX) api_bodies_refused(a);
    if (x->body_size > API_BODY_MAX)
        request_refuse(&x->why, 413, NULL, NULL, "request too large: more than %d bytes", API_BODY_MAX);
    else if (a->bodies + size > API_BODIES_MAX || !text_add(&x->body, data, size))
        request_refuse(&x->why, 503, NULL, NULL, "too many requests; try again in a moment");
    else
        a->bodies += size;
    return MHD_YES;
}

enum MHD_Result http_client_access(void *api, struct MHD_Connection *c, const char *url, const char *method,
                                   const char *version, const char *upload, size_t *upload_size, void **kept)
{
    (void)version;
    struct api *a = api;
    struct exchange *x = *kept;
    if (!x) {
        x = *kept = calloc(1, sizeof *x);
        if (!x) return MHD_NO;
        *x = (struct exchange){.next = a->first,
                               .api = a,
                               .from = &http_client,
                               .client = client_of(a, c),
                               .connection = c,
                               .fd = -1,
                               .serial = ++a->serial};
        a->first = x;
        take_headers(x, url, method);
        return MHD_YES;
    }
    if (*upload_size) {
        const size_t size = *upload_size;
        *upload_size = 0;
        return take_body(x, upload, size);
    }
    if (a->closing || x->gone) return MHD_NO;
    client_asked(x);
    if (!x->route && !x->why.status)
        return respond(x, 204, type_text, (struct slice){0}) ? MHD_YES : MHD_NO;  // OPTIONS
    return exchange_answer(x) ? MHD_YES : MHD_NO;
}

void http_client_completed(void *api, struct MHD_Connection *c, void **kept, enum MHD_RequestTerminationCode how)
{
    const struct api *a = api;
    struct exchange *x = *kept;
    if (x && x->begun && how == MHD_REQUEST_TERMINATED_COMPLETED_OK)
        a->library.set_connection_option(c, MHD_CONNECTION_OPTION_TIMEOUT, (unsigned)API_IDLE_S);
    if (x) client_answered(x);
    if (x) exchange_free(x);
    *kept = NULL;
}
