#include "node/atlas/matrix.h"

#include <stdlib.h>
#include <string.h>

enum { SIDE_MAX = 64, CELL_SIZE = 32, PEER_LABEL = 8, SITE_LABEL = 14 };

struct matrix {
    bool of_sites;
    uint32_t side;
    char labels[SIDE_MAX][ATLAS_LABEL_MAX + 1];
    uint64_t low_us[SIDE_MAX][SIDE_MAX], high_us[SIDE_MAX][SIDE_MAX];
    uint32_t row_of[];  // for each peer; SIDE_MAX: none
};

static int by_name(const void *a, const void *b, void *peers)
{
    const struct atlas_peer *p = peers;
    const struct atlas_peer *x = &p[*(const uint32_t *)a], *y = &p[*(const uint32_t *)b];
    return strverscmp(x->name, y->name);
}

// Returns the number of peers without a row.
static uint32_t choose_rows(const struct atlas_snapshot *s, struct matrix *m)
{
    uint32_t *order = m->row_of + s->peer_count, count = 0, left = 0;
    for (uint32_t i = 0; i < s->peer_count; i++) {
        m->row_of[i] = SIDE_MAX;
        if (s->peers[i].state <= ATLAS_SUSPECT) order[count++] = i;
    }
    m->of_sites = count > SIDE_MAX;  // a snapshot is in their order
    if (!m->of_sites) qsort_r(order, count, sizeof *order, by_name, s->peers);
    for (uint32_t k = 0; k < count; k++) {
        const struct atlas_peer *p = &s->peers[order[k]];
        const bool same = m->of_sites && k && strcmp(p->site, s->peers[order[k - 1]].site) == 0;
        if (left || (!same && m->side == SIDE_MAX)) {
            left++;
            continue;
        }
        if (!same)
            atlas_label(m->labels[m->side++], !m->of_sites ? p->name : p->site[0] ? p->site : "(no site)", SITE_LABEL);
        m->row_of[order[k]] = m->side - 1;
    }
    return left;
}

static void add(struct matrix *m, uint32_t a, uint32_t b, uint64_t rtt_us)
{
    if (a == SIDE_MAX || b == SIDE_MAX || !rtt_us) return;
    if (!m->low_us[a][b] || rtt_us < m->low_us[a][b]) m->low_us[a][b] = m->low_us[b][a] = rtt_us;
    if (rtt_us > m->high_us[a][b]) m->high_us[a][b] = m->high_us[b][a] = rtt_us;
}

static int append_ms(char *out, uint64_t us)
{
    const double ms = (double)(us < 9999000 ? us : 9999000) / 1000;
    return snprintf(out, CELL_SIZE / 2, "%.*f", ms < 0.995 ? 2 : ms < 99.95 ? 1 : 0, ms);
}

static const char *cell(const struct matrix *m, uint32_t a, uint32_t b, char out[CELL_SIZE])
{
    if (!m->low_us[a][b]) return a == b ? "-" : ".";
    const int used = append_ms(out, m->low_us[a][b]);
    if (m->high_us[a][b] == m->low_us[a][b]) return out;
    out[used] = '-';
    append_ms(out + used + 1, m->high_us[a][b]);
    return out;
}

static void write_blocks(const struct matrix *m, uint32_t columns, FILE *out)
{
    char text[CELL_SIZE], label[ATLAS_LABEL_MAX + 1];
    int names = 2, width = m->of_sites ? SITE_LABEL : 4;
    for (uint32_t i = 0; i < m->side; i++)
        if ((int)strlen(m->labels[i]) > names) names = (int)strlen(m->labels[i]);
    if (names > width) width = names < PEER_LABEL ? names : PEER_LABEL;
    const uint32_t fit = ((int)columns > names + width ? columns - (uint32_t)names : 0) / (uint32_t)(width + 1);
    for (uint32_t first = 0, end; first < m->side; first = end) {
        end = first + (fit ? fit : 1) < m->side ? first + (fit ? fit : 1) : m->side;
        fprintf(out, "%s%-*s", first ? "\n" : "", names, "ms");
        for (uint32_t b = first; b < end; b++) {
            atlas_label(label, m->labels[b], (size_t)width);
            fprintf(out, " %*s", width, label);
        }
        for (uint32_t a = 0; a < m->side; a++) {
            fprintf(out, "\n%-*s", names, m->labels[a]);
            for (uint32_t b = first; b < end; b++) fprintf(out, " %*s", width, cell(m, a, b, text));
        }
        fputc('\n', out);
    }
}

enum core_err atlas_matrix_write(const struct atlas_snapshot *s, uint32_t columns, FILE *out)
{
    struct matrix *m = calloc(1, sizeof *m + 2 * (size_t)s->peer_count * sizeof *m->row_of);
    if (!m) return CORE_ERR_NO_MEMORY;
    const uint32_t left = choose_rows(s, m);
    for (const struct atlas_link *k = s->links; k < s->links + s->link_count; k++)
        add(m, m->row_of[k->a], m->row_of[k->b], k->rtt_us);
    write_blocks(m, columns, out);
    if (left) fprintf(out, "and %u peers on further sites\n", left);
    fputs(m->of_sites ? "\nLowest and highest between sites; --json has each link. A dot: no link.\n"
                      : "\nA dot: the two have no link, or haven't measured it.\n",
          out);
    free(m);
    return CORE_ERR_OK;
}

json_t *atlas_matrix_json(const struct atlas_snapshot *s)
{
    json_t *list = json_array();
    for (const struct atlas_link *k = s->links; k < s->links + s->link_count; k++)
        if (k->rtt_us)
            json_array_append_new(list, json_pack("{s:s, s:s, s:f}", "a", s->peers[k->a].name, "b", s->peers[k->b].name,
                                                  "rtt_ms", (double)k->rtt_us / 1000));
    return json_pack("{s:o}", "round_trips", list);
}
