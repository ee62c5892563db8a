#include "tools/job/events.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "core/json_values.h"
#include "node/clock.h"
#include "node/job/records.h"

#define EVENTS "events"

enum { VERSION = 1 };

static bool is_torn(int file)
{
    struct stat st;
    char last = '\n';
    if (fstat(file, &st) == 0 && st.st_size) (void)!pread(file, &last, 1, st.st_size - 1);
    return last != '\n';
}

void job_events_append(int folder, const char *event, json_t *fields)
{
    json_t *whole = json_pack("{s:i, s:o, s:s}", "v", VERSION, "time", json_time(node_wall_s()), "event", event);
    json_object_update_new(whole, fields);
    char *text = json_dumps(whole, JSON_COMPACT), newline = '\n';
    const int file = text ? openat(folder, EVENTS, O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC, 0600) : -1;
    if (file >= 0) {
        const struct iovec pieces[] = {{&newline, is_torn(file)}, {text, strlen(text)}, {&newline, 1}};
        (void)!writev(file, pieces, sizeof pieces / sizeof *pieces);
        close(file);
    }
    free(text);
    json_decref(whole);
}

FILE *job_events_open(const char *home, const char *id)
{
    char path[PATH_MAX];
    return fopen(job_record_path(path, home, id, EVENTS), "re");
}

json_t *job_events_next(FILE *events)
{
    char *line = NULL;
    size_t room = 0;
    json_t *event = NULL;
    clearerr(events);
    for (ssize_t size; !event && (size = getline(&line, &room, events)) > 0;) {
        if (line[size - 1] != '\n') {  // Its end may still come.
            (void)fseek(events, -size, SEEK_CUR);
            break;
        }
        event = json_loadb(line, (size_t)size, 0, NULL);
        if (json_integer_value(json_object_get(event, "v")) == VERSION) break;
        json_decref(event);
        event = NULL;
    }
    free(line);
    return event;
}
