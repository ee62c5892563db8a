#include "node/home/events_log.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "core/check.h"
#include "node/home/home.h"
#include "node/home/log_file.h"

enum { REFUSED_FIELDS = 4, LINE_SIZE = HOME_PATH_SIZE + 1024 };

// Events printed unless the peer runs with `quiet`; a trailing dot includes all names that begin so.
static const char *const told[] = {
    "node.",
    "problem.",
    "admission.",
    "cluster.",
    "link.refused",
    "gossip.member",
    "gossip.accused",
    "gossip.refuted",
    "gossip.left",
    "gossip.site",
    "gossip.doubled",
    "run.",
    "round.closed",
    "round.diverged",
    "round.fetched",
    "round.refetch",
    "round.lost",
    "round.unfit",
    "round.withheld",
    "disk.",
    "consensus.equivocation",
    "device.",
    "documents.no_encoder",
    "documents.other_stems",
    "store.spoilt",
    "store.mended",
    "store.recalled",
    "task.",
    "group.",
    "guest.",
    "public.computed_again",
    "serve.server_ready",
    "serve.server_gone",
    "serve.used",
};
static const char *const told_quietly[] = {"node.failed", "problem.",    "round.diverged",  "consensus.equivocation",
                                           "disk.",       "device.lost", "device.withdrawn"};

static bool listed(const char *name, const char *const *list, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        size_t size = strlen(list[i]);
        bool below = list[i][size - 1] == '.';
        if (below ? strncmp(name, list[i], size) == 0 : strcmp(name, list[i]) == 0) return true;
    }
    return false;
}

bool events_log_told(const char *name)
{
    return listed(name, told, sizeof told / sizeof *told);
}

uint64_t events_log_refused(struct events_log *log, const struct event *event)
{
    char line[512];
    const struct core_hash what = hash_bytes(line, event_format(line, sizeof line, event));
    uint32_t i = 0;
    while (i < EVENTS_LOG_REFUSED && !(log->refused[i].times && hash_equal(&log->refused[i].what, &what))) i++;
    if (i == EVENTS_LOG_REFUSED) {
        i = log->refused_next++ % EVENTS_LOG_REFUSED;
        log->refused[i].what = what;
        log->refused[i].times = 0;
    }
    const uint64_t times = ++log->refused[i].times;
    return times & (times - 1) ? 0 : times;
}

// A guest's owner has come by a link on a web page, and reads these as they are.
static bool is_sentence(const struct event *event)
{
    return strncmp(event->name, "guest.", strlen("guest.")) == 0 && event->count == 1 &&
           strcmp(event->fields[0].key, "text") == 0;
}

static void print_line(struct events_log *log, const struct event *event)
{
    struct timespec now;
    struct tm parts;
    clock_gettime(CLOCK_REALTIME, &now);
    gmtime_r(&now.tv_sec, &parts);
    char when[40], line[LINE_SIZE];
    size_t n = strftime(when, sizeof when, "%Y-%m-%dT%H:%M:%S", &parts);
    snprintf(when + n, sizeof when - n, ".%03ldZ", now.tv_nsec / 1000000);
    log->lines++;
    if (log->json) {
        event_format_json(line, sizeof line, event);
        fprintf(stderr, "{\"time\":\"%s\",%s\n", when, line + 1);
    } else if (is_sentence(event)) {
        snprintf(line, sizeof line, "%s", event->fields[0].text);
        for (char *c = line; *c; c++)
            if ((uint8_t)*c < ' ') *c = '?';
        fprintf(stderr, "%s %-14s %s\n", when, event->name, line);
    } else {
        event_format(line, sizeof line, event);
        fprintf(stderr, "%s %s\n", when, line);
    }
    if (log->home) log_file_turn(log->home, LOG_FILE_MOST);
}

static void print(void *context, const struct event *event)
{
    struct events_log *log = context;
    bool wanted = log->quiet     ? listed(event->name, told_quietly, sizeof told_quietly / sizeof *told_quietly)
                  : log->verbose ? true
                                 : events_log_told(event->name);
    if (!wanted) return;
    if (log->verbose || strcmp(event->name, "link.refused")) {
        print_line(log, event);
        return;
    }
    struct event_field fields[REFUSED_FIELDS + 1];
    const uint64_t times = events_log_refused(log, event);
    if (!times) return;
    check(event->count <= REFUSED_FIELDS);
    memcpy(fields, event->fields, event->count * sizeof *fields);
    fields[event->count] = EV_U64("times", times);
    print_line(log, &(struct event){event->name, fields, event->count + (times > 1)});
}

struct event_sink events_log_sink(struct events_log *log)
{
    return (struct event_sink){.emit = print, .context = log};
}
