#include "llm/tools/train/test_questions.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/check.h"
#include "core/text.h"
#include "llm/model/text/lesson_parts.h"
#include "tools/cli/call.h"

enum { QUESTIONS = 5, LINE_MAX_BYTES = 1000 };

// Only a short text without other wordings of its answers.
static bool needs_questions(int file)
{
    struct stat st;
    struct lesson_parts parts;
    if (fstat(file, &st) || st.st_size <= 0) return false;
    void *at = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, file, 0);
    if (at == MAP_FAILED) return false;
    const bool read = !lesson_parts_make(&parts, (struct slice){at, (size_t)st.st_size}, NULL, 0);
    const bool needs = read && parts.train.size && !parts.test_count;
    if (read) free(parts.bytes);
    munmap(at, (size_t)st.st_size);
    return needs;
}

// A line without its end; false: it is empty, or there is none. One that can't be used is asked for again.
static bool ask_line(const char *prompt, char **line, size_t *room)
{
    for (;;) {
        fprintf(stderr, "%s", prompt);
        fflush(stderr);
        ssize_t size = getline(line, room, stdin);
        while (size > 0 && strchr("\r\n ", (*line)[size - 1])) (*line)[--size] = 0;
        if (size <= 0) return false;
        if (size <= LINE_MAX_BYTES && text_is_plain(*line, (size_t)size)) return true;
        fprintf(stderr, "It takes plain text of at most %d bytes.\n", LINE_MAX_BYTES);
    }
}

json_t *test_questions_ask(const struct call *call, int file)
{
    const struct output *out = &call->out;
    if (out->json || out->quiet || !isatty(STDIN_FILENO) || !isatty(STDERR_FILENO) || !needs_questions(file))
        return NULL;
    char *line = NULL;
    size_t room = 0;
    json_t *all = json_array();
    check(all);
    fprintf(stderr, "Up to five questions can test it, in other words than your data. Enter skips.\n");
    while (json_array_size(all) < QUESTIONS && ask_line("Question: ", &line, &room)) {
        json_t *question = json_string(line);
        json_t *answer = question && ask_line("  Answer: ", &line, &room) ? json_string(line) : NULL;
        json_t *pair = answer ? json_pack("{s:O, s:O}", "question", question, "answer", answer) : NULL;
        json_decref(question);
        json_decref(answer);
        if (!pair) break;
        json_array_append_new(all, pair);
    }
    free(line);
    if (json_array_size(all)) return all;
    json_decref(all);
    return NULL;
}
