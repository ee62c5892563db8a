#include "tools/job/events.h"

#include <errno.h>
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

enum { VERSION = 1, JOB_EVENT_BYTES = 128, RESERVE_STEP = 1 << 16 };

static bool is_torn(int file)
{
    struct stat st;
    char last = '\n';
    if (fstat(file, &st) == 0 && st.st_size) (void)!pread(file, &last, 1, st.st_size - 1);
    return last != '\n';
}

static int open_events(int folder)
{
    return openat(folder, EVENTS, O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
}

static bool append_line(int file, char *text)
{
    char newline = '\n';
    const struct iovec pieces[] = {{&newline, is_torn(file)}, {text, strlen(text)}, {&newline, 1}};
    errno = ENOSPC;  // for a short write
    return writev(file, pieces, sizeof pieces / sizeof *pieces) == (ssize_t)(pieces[0].iov_len + strlen(text) + 1);
}

bool job_events_append(int folder, const char *event, json_t *fields)
{
    json_t *whole = json_pack("{s:i, s:o, s:s}", "v", VERSION, "time", json_time(node_wall_s()), "event", event);
    json_object_update_new(whole, fields);
    char *text = json_dumps(whole, JSON_COMPACT);
    const int file = text ? open_events(folder) : -1;
    const bool is_written =
        file >= 0 && append_line(file, text) && (!json_object_get(whole, "status") || fdatasync(file) == 0);
    if (file >= 0) close(file);
    free(text);
    json_decref(whole);
    return is_written;
}

// Space that is held already can be asked for on a full disk, too. So most calls succeed there.
static bool hold_space(int file, off_t size, off_t more)
{
    if (!more) return ftruncate(file, size) == 0;
    if (fallocate(file, FALLOC_FL_KEEP_SIZE, size, more + RESERVE_STEP) == 0 || errno == EOPNOTSUPP) return true;
    return fallocate(file, FALLOC_FL_KEEP_SIZE, size, more) == 0;
}

bool job_events_reserve(int folder, uint32_t count)
{
    struct stat st;
    const int file = open_events(folder);
    if (file < 0) return false;
    const bool is_held = fstat(file, &st) == 0 && hold_space(file, st.st_size, (off_t)count * JOB_EVENT_BYTES);
    close(file);
    return is_held;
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
