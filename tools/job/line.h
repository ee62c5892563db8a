// JSON lines on a supervisor's sockets, to its peer and to its Pythons. An error closes the line. One thread.
#ifndef TOOLS_JOB_LINE_H
#define TOOLS_JOB_LINE_H

#include <jansson.h>

#include "client/control.h"

// `file` goes along unless it is -1.
void job_line_send(struct control_client *line, const json_t *message, int file);
// The caller releases the message. NULL: there is none in that time.
json_t *job_line_receive(struct control_client *line, int patience_ms);

#endif
