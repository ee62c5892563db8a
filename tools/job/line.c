#include "tools/job/line.h"

#include <stdlib.h>

void job_line_send(struct control_client *line, const json_t *message, int file)
{
    char *text = line->fd >= 0 ? json_dumps(message, JSON_COMPACT) : NULL;
    if (!text) return;
    const enum core_err err = file < 0 ? control_request(line, text) : control_request_file(line, text, file);
    // Its last messages can still be read, and the reader then closes it.
    if (err && err != CORE_ERR_NO_DAEMON) control_close(line);
    free(text);
}

json_t *job_line_receive(struct control_client *line, int patience_ms)
{
    while (line->fd >= 0) {
        const char *text;
        const enum core_err err = control_next_line(line, patience_ms, &text);
        if (err == CORE_ERR_TIMED_OUT) break;
        if (err && err != CORE_ERR_INTERRUPTED) control_close(line);
        json_t *message = err ? NULL : json_loads(text, JSON_ALLOW_NUL, NULL);
        if (message) return message;
    }
    return NULL;
}
