// Fallbacks for -fopenmp. The host's code gets real threads from Clang's code and our adapter (hip/toolkit/openmp). A
// file that Clang refuses with OpenMP, or that needs a call which the adapter lacks, is compiled without its
// directives.
#include <string.h>

#include "tools/cc/cc.h"
#include "tools/cli/verbs.h"

enum { CAUSE_SIZE = 256 };

// The first of Clang's errors, with its place.
static void find_cause(struct slice messages, char cause[CAUSE_SIZE])
{
    const char *text = messages.data ? (const char *)messages.data : "", *line = strstr(text, "error: ");
    if (!line) line = text;
    while (line > text && line[-1] != '\n') line--;
    const int size = (int)strcspn(line, "\n");
    const char *word = memmem(line, (size_t)size, "error: ", strlen("error: "));
    // Editors and build logs would show a line with that word as a failure.
    const int before = word ? (int)(word - line) : size, skipped = word ? before + (int)strlen("error: ") : size;
    snprintf(cause, CAUSE_SIZE, "%.*s%.*s", before, line, size - skipped, line + skipped);
}

static void print(struct slice messages)
{
    if (messages.size) fwrite(messages.data, 1, messages.size, stderr);
}

bool cc_compile_with_openmp(const struct cc_build *b, struct cc_source *source)
{
    struct cc_source threaded = *source, serial = *source;
    struct cc_build without = *b;
    struct slice messages = {0}, serial_messages = {0};
    char cause[CAUSE_SIZE];
    bool compiled = cc_compile_quietly(cc_compile_once, b, &threaded, &messages);
    const bool lacks_call =
        compiled && threaded.calls_openmp && cc_find_undefined(source->object, "__kmpc_*", cause, sizeof cause);
    if (!compiled) find_cause(messages, cause);
    without.ignores_directives = true;
    serial.limits_teams = true;
    if (lacks_call) {
        output_note(&b->call->out,
                    "warning: the host's code of %s, and of the program's other files, runs on one thread, whatever "
                    "number it asks for, since it has a construct of OpenMP that isn't offered (%s).",
                    source->path, cause);
        compiled = cc_compile_once(&without, &serial);
    } else if (!compiled && cc_compile_quietly(cc_compile_once, &without, &serial, &serial_messages)) {
        output_note(&b->call->out,
                    "warning: the host's code of %s, and of the program's other files, runs on one thread, whatever "
                    "number it asks for. Clang refuses this file with OpenMP: %s",
                    source->path, cause);
        print(serial_messages);
        compiled = true;
    } else {
        print(messages);
    }
    cc_release(&messages);
    cc_release(&serial_messages);
    return compiled;
}
