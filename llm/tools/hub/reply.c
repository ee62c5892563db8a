#include "llm/tools/hub/reply.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

// The value where the line is this header's, else NULL.
static const char *value_of(const char *line, const char *name)
{
    const size_t size = strlen(name);
    if (strncasecmp(line, name, size) != 0 || line[size] != ':') return NULL;
    return line + size + 1 + strspn(line + size + 1, " \t");
}

static bool is_plain(const char *text, size_t size)
{
    for (size_t i = 0; i < size; i++)
        if (text[i] <= ' ' || text[i] == 0x7f) return false;
    return true;
}

// <ADDRESS>; rel="next". What follows the host is asked of the hub itself: a mirror passes on the addresses of another
// one, which no token is for.
static void take_links(struct reply *r, const char *links)
{
    static const char api[] = "/api/";
    for (const char *at = links; (at = strchr(at, '<'));) {
        const char *end = strchr(++at, '>');
        if (!end) return;
        const size_t said = strcspn(end, ",");
        const char *rel = memmem(end, said, "rel=", 4);
        const bool next = rel && strncasecmp(rel + 4 + (rel[4] == '"'), "next", 4) == 0;
        const char *path = next ? memmem(at, (size_t)(end - at), api, sizeof api - 1) : NULL;
        const size_t size = path ? (size_t)(end - path) - 1 : 0;
        if (path && size < sizeof r->next && is_plain(path, size))
            snprintf(r->next, sizeof r->next, "%.*s", (int)size, path + 1);
        else
            r->cut |= next;
        at = end;
    }
}

// RateLimit: "api";r=0;t=55
static void take_rest(struct reply *r, const char *limit)
{
    const char *rest = strstr(limit, "r=0"), *time = strstr(limit, "t=");
    if (!rest || !time || r->waits) return;
    r->waits = true;
    r->wait_s = (uint32_t)strtoul(time + 2, NULL, 10);
}

void reply_header(struct reply *r, const char *line, size_t size)
{
    char text[2 * REPLY_NEXT_SIZE];
    const char *value;
    if (size >= sizeof text) {
        r->cut |= size > 5 && strncasecmp(line, "link:", 5) == 0;
        return;
    }
    memcpy(text, line, size);
    text[size] = 0;
    text[strcspn(text, "\r\n")] = 0;
    if (strncmp(text, "HTTP/", 5) == 0) *r = (struct reply){0};
    if ((value = value_of(text, "x-error-code"))) snprintf(r->code, sizeof r->code, "%s", value);
    if ((value = value_of(text, "x-error-message"))) snprintf(r->message, sizeof r->message, "%s", value);
    if ((value = value_of(text, "link"))) take_links(r, value);
    if ((value = value_of(text, "ratelimit"))) take_rest(r, value);
    if ((value = value_of(text, "retry-after")) && *value >= '0' && *value <= '9') {
        r->waits = true;
        r->wait_s = (uint32_t)strtoul(value, NULL, 10);
    }
}

bool reply_passes(long status)
{
    return status == 408 || status == 429 || (status >= 500 && status != 501);
}

enum core_err reply_error(const struct reply *r, long status, bool token, char why[REPLY_WHY_SIZE])
{
    // The hub also answers 401 for missing models, so that it doesn't reveal private ones.
    const bool hidden = strcmp(r->code, "RepoNotFound") == 0, refused = status == 401 || status == 403;
    if (strncmp(r->message, "Invalid credentials", 19) == 0) {
        snprintf(why, REPLY_WHY_SIZE, "the hub rejects your token as invalid or expired");
        return CORE_ERR_REVOKED;
    }
    if (hidden || status == 404 || strcmp(r->code, "EntryNotFound") == 0 || strcmp(r->code, "RevisionNotFound") == 0) {
        snprintf(why, REPLY_WHY_SIZE, "the hub has no such %s",
                 !hidden ? "thing"
                 : token ? "model that your token may see"
                         : "public model");
        return CORE_ERR_NOT_FOUND;
    }
    if (refused) {
        snprintf(why, REPLY_WHY_SIZE, "%s",
                 token ? "access denied: the hub refuses it to this token"
                       : "access denied: the hub requires a token for it");
        return CORE_ERR_REFUSED;
    }
    if (r->waits)
        snprintf(why, REPLY_WHY_SIZE, "the hub returned HTTP %ld; try again in %u s", status, r->wait_s);
    else
        snprintf(why, REPLY_WHY_SIZE, "the hub returned HTTP %ld", status);
    return CORE_ERR_UNREACHABLE;
}
