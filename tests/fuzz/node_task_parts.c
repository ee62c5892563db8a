// Any bytes as a task's inputs with their table, as a program's words, and as a worker's answer about running parts.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "node/task/inputs.h"
#include "node/task/output_pieces.h"
#include "node/task/placeholders.h"

static struct part_command command;

static void read_inputs(struct slice bytes)
{
    static const char program[] = "sh\0-c\0echo {1} '{2/.}' {#}\0{.}";
    struct task_inputs inputs;
    struct part_row row;
    char name[16];
    const bool sound = !task_inputs_read(bytes, &inputs);
    for (uint32_t i = 0; sound && i < inputs.table.rows; i++) {
        part_table_row(&inputs.table, i, "file", &row);
        part_table_name(&inputs.table, i, name, sizeof name);
        (void)placeholders_replace((struct slice){(const uint8_t *)program, sizeof program}, TASK_PLACEHOLDERS_ALL,
                                   &row, &command);
    }
    task_inputs_free(&inputs);
}

static void replace_in(struct slice words)
{
    static const char shell[] = "sh\0-c";
    const struct part_row row = {.columns = 1, .file_column = 1, .names = {"id"}, .cells = {"-a/'b.c"}};
    uint8_t *program = calloc(sizeof shell + words.size + 1, 1);
    check(program);
    memcpy(program, shell, sizeof shell);
    memcpy(program + sizeof shell, words.data, words.size);
    const enum task_placeholders which = TASK_PLACEHOLDERS_ALL | (words.size % 4 ? TASK_PLACEHOLDERS_1_3 : 0);
    if (placeholders_replace((struct slice){program, sizeof shell + words.size + 1}, which, &row, &command))
        check(strcmp(command.words[0], "sh") == 0 && command.words[2]);
    free(program);
}

static void read_pieces(struct slice bytes)
{
    struct reader r = reader_over(bytes.data, bytes.size);
    uint8_t *again = malloc(bytes.size + 1);
    struct writer w = writer_over(again, bytes.size);
    check(again);
    for (struct output_piece piece; output_piece_read(&r, &piece);) output_piece_write(&w, &piece);
    check(!w.overflowed && memcmp(again, bytes.data, w.size) == 0);
    free(again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static void (*const readers[])(struct slice) = {read_inputs, replace_in, read_pieces};
    if (size) readers[data[0] % 3]((struct slice){data + 1, size - 1});
    return 0;
}
