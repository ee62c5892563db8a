// Metrics in Prometheus' text format (exposition format 0.0.4): families with HELP and TYPE, samples with labels. Pure;
// any thread. https://prometheus.io/docs/instrumenting/exposition_formats/
#ifndef NODE_LOOK_METRICS_H
#define NODE_LOOK_METRICS_H

#include <stdbool.h>
#include <stddef.h>

// The text grows while it is written; `failed`: no memory, the text is incomplete. Zeroed at first; free `text`.
struct metrics {
    char *text;
    size_t size, capacity;
    bool failed;
};

struct metrics_label {
    const char *name, *value;  // a value may be untrusted: it is escaped, and invalid UTF-8 is replaced
};

// Begins a family: `type` is "gauge" or "counter" (with a name that ends in _total).
void metrics_family(struct metrics *m, const char *name, const char *type, const char *help);
// Adds a sample to the present family.
void metrics_sample(struct metrics *m, const char *name, double value, const struct metrics_label *labels,
                    size_t count);

#define metrics_plain(m, name, value) metrics_sample((m), (name), (double)(value), NULL, 0)
#define metrics_with(m, name, value, ...)                                   \
    do {                                                                    \
        const struct metrics_label metrics_labels_[] = {__VA_ARGS__};       \
        metrics_sample((m), (name), (double)(value), metrics_labels_,       \
                       sizeof metrics_labels_ / sizeof metrics_labels_[0]); \
    } while (0)

struct work_parts;
// All counters of this peer (docs/reference/json.md, "metrics"). The number of series is limited by the links, runs and
// devices of a peer, not by the size of the mesh. `problems` as in `status`.
// Loop's thread.
void metrics_of_node(struct metrics *m, const struct work_parts *p, size_t problems);
struct json_t;
// Health and load of all members, from the list of the verb peers and the answer of the verb load. Pure.
void metrics_of_mesh(struct metrics *m, const struct json_t *peers, const struct json_t *load);
// Why this peer can't serve others now; NULL: it can.
const char *node_unready(const struct work_parts *p);

#endif
