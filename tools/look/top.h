// Live view of the mesh in the terminal, for the command `top`.
//
//   a thread asks the daemon once a second --> struct top_data (top_data.c), under a mutex
//   another asks for the load of the members on the screen, which can take 1.5 s --> the same
//   the screen's thread: keys and resizes --> views as lines of text, a pure function --> ncurses (top.c)
//
// So keys respond at once, even while the daemon is busy or stopped; the header shows the time since its last answer.
// Texts of other peers go through atlas_label.
#ifndef TOOLS_LOOK_TOP_H
#define TOOLS_LOOK_TOP_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "node/atlas/snapshot.h"
#include "tools/cli/call.h"
#include "tools/cli/output.h"

enum top_tab { TOP_PEERS, TOP_LINKS, TOP_DEVICES, TOP_RUNS, TOP_EVENTS, TOP_TABS };
enum { TOP_EVENTS_MAX = 200, TOP_EVENT_SIZE = 160, TOP_ID_SIZE = 65, TOP_HISTORY = 120, TOP_FILTER_SIZE = 48 };
enum { TOP_NARROW = 76 };  // with fewer columns, tables leave out some of theirs

struct top_event {
    uint64_t at_s;             // since 1970
    char closed[TOP_ID_SIZE];  // the run whose round it tells: the next round replaces it
    char text[TOP_EVENT_SIZE];
};

// Answers to one round of requests; NULL for missing ones.
struct top_answers {
    json_t *status, *peers, *runs, *shown;  // `shown`: runs_show of the selected run, or of the newest one
    json_t *training;                       // the overview of the one in the details
};

struct top_data {
    struct top_answers last;
    uint64_t answered_ms;                     // monotonic; 0: never
    struct top_event events[TOP_EVENTS_MAX];  // the newest first
    uint32_t event_count;
    // The answer of `load`; NULL: none yet. Its `rows` are an object by id, with null for a member that was asked and
    // didn't answer. Totals and rows also have `history`, the latest shares of busy CPUs.
    json_t *load;
    json_t *hw;  // hardware of the member in the details, with its `id`; NULL: none
};

// Asks the daemon of `home` once; takes seconds if it is stopped. `run`: the one to show, "" for the newest, NULL for
// none.
void top_ask(const char *home, bool peers, const char *run, struct top_answers *out);
// Replaces the old answers by new ones, and adds events for changes. Takes over the references.
void top_data_take(struct top_data *d, const struct top_answers *answers, uint64_t now_ms);
// The same for the answer of `load`, which was asked for the list `ids`, or with NULL for all members.
void top_data_take_load(struct top_data *d, json_t *load, const json_t *ids);
void top_data_close(struct top_data *d);
// The object of `list` whose `key` is `value`; NULL without one.
const json_t *top_find(const json_t *list, const char *key, const char *value);
// `used` / `all` of a row or the totals, 0 to 1; -1 if `all` is 0 or missing.
double top_share(const json_t *load, const char *used, const char *all);
double top_disk_share(const json_t *load);
double top_gpu_share(const json_t *load);
size_t top_count_hosts(const json_t *list);  // of GPUs, or of the members that are alive

// ---- lines (top_lines.c) ----

// A line's text can contain colour marks: a byte of 1, then a byte of 1 + enum tint, set the colour of the following
// text.
enum { TOP_MARK = 1, TOP_LINE_SIZE = 2048 };

#define PLAIN "\001\001"
#define BOLD  "\001\002"
#define DIM   "\001\003"
#define GOOD  "\001\004"
#define WARN  "\001\005"
#define BAD   "\001\006"

extern const char *const top_marks[TINT_BAD + 1];

struct top_lines {
    char **lines;
    const char **ids;  // for a line that can be selected, its member, run, task or group: a text of the data; else NULL
    uint32_t count, capacity;
    uint32_t fixed;  // lines at the top that don't scroll
};

struct top_display;

void top_lines_free(struct top_lines *l);
// Adds a line, which is cut at the edge of the screen.
__attribute__((format(printf, 2, 3))) void top_lines_add(struct top_lines *l, const char *format, ...);
// Adds a sentence, wrapped at `width` columns, with further lines indented by `indent` spaces.
__attribute__((format(printf, 4, 5))) void top_lines_say(struct top_lines *l, uint32_t width, uint32_t indent,
                                                         const char *format, ...);
// A heading's spaces keep a column's width while its numbers change.
void top_table_open(struct table *t, const struct table_column *columns, size_t count,
                    const struct top_display *display);
// On a narrow screen, removes the columns of a filled table whose bits are set in `optional`. The table then points to
// `kept`. On any screen, limits the table to its width.
void top_table_fit(struct table *t, uint32_t optional, struct table_column kept[TABLE_COLUMNS_MAX],
                   const struct top_display *display);
// Adds a table's headings, and its rows that contain `filter`, and releases the table. `items`: NULL, or an object for
// each row, whose `id` the line gets.
void top_lines_table(struct top_lines *l, struct table *t, const json_t *items, const char *filter);
// Columns of a text, without its marks.
uint32_t top_width(const char *text);
// Copies a line. If more than spaces lies beyond `width`, it is cut, and ends with "..". Returns `out`.
const char *top_fit(char out[TOP_LINE_SIZE], const char *line, uint32_t width);
// Appends to a line of TOP_LINE_SIZE bytes.
__attribute__((format(printf, 2, 3))) void top_append(char *line, const char *format, ...);
const char *top_bar_cell(bool full, bool utf8);
// Appends a bar of `width` columns and the percentage, 5 columns more; without a bar 4. A negative share is "-".
void top_append_meter(char *line, double share, uint32_t width, bool utf8);
// Appends the latest `width` shares of a `history`, a column each.
void top_append_history(char *line, const json_t *load, uint32_t width, bool utf8);
// A stranger's text as it may be shown.
const char *top_safe(char out[ATLAS_LABEL_MAX + 1], const json_t *object, const char *key, const char *otherwise);
enum tint top_state_tint(const char *state);

// ---- views ----

enum top_sort { SORT_NAME, SORT_STATE, SORT_CPU, SORT_MEMORY, SORT_GPU, SORT_DISK, SORT_SENT, SORT_RTT, TOP_SORTS };

struct top_display {
    enum top_tab tab;
    uint32_t width, height;  // of the terminal
    bool utf8;
    bool help;
    enum top_sort sort;  // of the peers: names from A, everything else the worst first ..
    bool reversed;       // .. or the other way
    char filter[TOP_FILTER_SIZE];
    char details[TOP_ID_SIZE];   // what is shown in place of the tab; "": nothing
    char queue[TOP_ID_SIZE];     // the queue whose jobs the tab for work lists; "": none
    char selected[TOP_ID_SIZE];  // of the tab's rows
    uint64_t now_ms;
};

// The header (health, totals, problems, tabs), and the tab's lines below it; without memory they end early.
void top_header(const struct top_data *d, const struct top_display *display, struct top_lines *out);
void top_view(const struct top_data *d, const struct top_display *display, struct top_lines *out);

// top_print.c: the header and all tabs but the events, on standard output and as wide as its terminal. If the data has
// a training, only that. Returns the exit status.
int top_once(struct call *call, struct top_data *d);
int top_once_gpus(struct call *call);  // only the GPUs, also as JSON

// top_gpus.c. False: the answer of `load` has no GPU, and no line is added.
bool top_gpus(const json_t *load, const struct top_display *display, struct top_lines *out);

// top_training.c
void top_training(const json_t *view, const struct top_display *display, struct top_lines *out);

// top_peers.c
void top_peers(const struct top_data *d, const struct top_display *display, struct top_lines *out);
void top_shards(const json_t *shards, struct top_lines *out);  // a line for each owner and place
void top_peer_details(const struct top_data *d, const json_t *peer, const struct top_display *display,
                      struct top_lines *out);
// Bars for CPUs, memory, GPUs and disk, of the totals or a row.
void top_meters(const json_t *load, const struct top_display *display, struct top_lines *out);

// top_work.c
const json_t *top_work_row(const struct top_data *d, const char *id);  // also of a queue's job; NULL: none
void top_how_to_stop(const json_t *row, char out[TOP_EVENT_SIZE]);     // for a row that `top` cannot cancel
void top_work(const struct top_data *d, const struct top_display *display, struct top_lines *out);
void top_work_details(const struct top_data *d, const struct top_display *display, struct top_lines *out);

#endif
