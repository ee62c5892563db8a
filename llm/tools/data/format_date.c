#include "llm/tools/data/format_date.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/utf8.h"

enum { DAYS_1904 = 1462, DAY = 86400, DAY_FIRST = -115858, DAY_END = 2958466, DAY_1970 = 25569 };

struct moment {
    int year, month, day, weekday;  // from 1; from 0, Sunday
    long long days;                 // since 30 December 1899
    long long seconds;              // since the file's first day
    int second, fraction;           // of the day; of the second, in thousandths
};

// By the algorithms of Howard Hinnant's "chrono-compatible low-level date algorithms".
static void set_day(struct moment *m, long long days)
{
    const long long since = days - DAY_1970 + 719468;  // 0000-03-01
    const long long era = since / 146097, of_era = since % 146097;
    const long long year = (of_era - of_era / 1460 + of_era / 36524 - of_era / 146096) / 365;
    const long long of_year = of_era - (365 * year + year / 4 - year / 100), month = (5 * of_year + 2) / 153;
    m->day = (int)(of_year - (153 * month + 2) / 5 + 1);
    m->month = (int)(month < 10 ? month + 3 : month - 9);
    m->year = (int)(year + era * 400 + (m->month <= 2));
}

static long long days_of(long long year, long long month, long long day)
{
    year -= month <= 2;
    const long long of_year = (153 * (month > 2 ? month - 3 : month + 9) + 2) / 5 + day - 1;
    return 365 * year + year / 4 - year / 100 + year / 400 + of_year - 719468 + DAY_1970;
}

// Day 60 of 1900 is 29 February, which Excel has since Lotus 1-2-3 and calendars haven't. Negative days are
// LibreOffice's. `step`: thousandths of a second to which it is rounded.
static struct moment moment_of(double value, bool since_1904, long long step)
{
    const long long steps = step * llround(value * DAY * 1000 / (double)step);
    const long long of_day = (steps % (DAY * 1000) + DAY * 1000) % (DAY * 1000);
    struct moment m = {.days = (steps - of_day) / (DAY * 1000) + (since_1904 ? DAYS_1904 : 0),
                       .seconds = steps / 1000,
                       .second = (int)(of_day / 1000),
                       .fraction = (int)(of_day % 1000)};
    m.weekday = (int)((m.days % 7 + 13) % 7);
    set_day(&m, m.days + (m.days >= 0 && m.days < 60));
    if (m.days == 60) m.day = 29;
    return m;
}

// As ISO 8601 counts: a week belongs to the year of its Thursday.
static int week_of(const struct moment *m)
{
    struct moment thursday;
    const long long days = m->days - (m->weekday + 6) % 7 + 3;
    set_day(&thursday, days);
    return (int)((days - days_of(thursday.year, 1, 1)) / 7 + 1);
}

// The year of the calendar's era, and that era's name in `letters` letters.
static int year_of_era(const struct format_section *s, const struct moment *m, unsigned letters, const char **name)
{
    static const struct {
        int first;  // day
        const char *names[3];
    } eras[] = {{20190501, {"R", "令", "令和"}},
                {19890108, {"H", "平", "平成"}},
                {19261225, {"S", "昭", "昭和"}},
                {19120730, {"T", "大", "大正"}},
                {18680101, {"M", "明", "明治"}}};
    *name = "";
    for (size_t i = 0; s->calendar == CALENDAR_JAPAN && i < sizeof eras / sizeof *eras; i++) {
        if (10000 * m->year + 100 * m->month + m->day < eras[i].first) continue;
        *name = eras[i].names[letters < 3 ? letters - 1 : 2];
        return m->year - eras[i].first / 10000 + 1;
    }
    if (s->calendar == CALENDAR_TAIWAN) *name = "民國";
    return m->year + (s->calendar == CALENDAR_TAIWAN ? -1911 : s->calendar == CALENDAR_BUDDHIST ? 543 : 0);
}

// `letters`: of parts with at most `most` letters.
static bool has_part(const struct format_section *s, enum format_part_kind kind, const char *letters, unsigned most)
{
    for (size_t i = 0; i < s->count; i++)
        if (s->parts[i].kind == kind && s->parts[i].count <= most && strchr(letters, s->parts[i].letter)) return true;
    return false;
}

static void put_month_name(struct formatted *o, const struct format_section *s, unsigned letters,
                           const struct moment *m, const struct region *names)
{
    bool good;
    const bool alone = names->months_alone && !has_part(s, PART_DATE, "d", 2);
    const char *all = letters == 3 ? names->short_months : alone ? names->months_alone : names->months;
    const struct slice name = region_name(all, (unsigned)m->month - 1);
    formatted_put(o, name.data, letters == 5 ? utf8_step(name, &good) : name.size);
}

static void put_part(struct formatted *o, const struct format_section *s, const struct format_part *part,
                     const struct moment *m, const struct region *names)
{
    char text[24];
    const char *era;
    const int hour = m->second / 3600, era_year = year_of_era(s, m, part->count, &era);
    const int year = m->year + (part->letter == 'b' || s->calendar == CALENDAR_BUDDHIST ? 543 : 0);
    int number;
    if (part->letter == 'm' && part->count > 2) {
        put_month_name(o, s, part->count, m, names);
        return;
    }
    if ((part->letter == 'd' || part->letter == 'a') && part->count > 2) {
        const struct slice name = region_name(part->count == 3 ? names->short_days : names->days, (unsigned)m->weekday);
        formatted_put(o, name.data, name.size);
        return;
    }
    switch (part->letter) {
    case 'g': formatted_text(o, era); return;
    case 'q': formatted_put(o, (const char[]){'Q', (char)('1' + (m->month - 1) / 3)}, 2); return;
    case 'y':
    case 'b': number = part->count > 2 ? year : year % 100; break;
    case 'e': number = era_year; break;
    case 'w': number = week_of(m); break;
    case 'm': number = m->month; break;
    case 'd': number = m->day; break;
    case 'h': number = has_part(s, PART_HALF, "", UINT8_MAX) ? (hour + 11) % 12 + 1 : hour; break;
    case 'i': number = m->second / 60 % 60; break;
    default: number = m->second % 60; break;
    }
    snprintf(text, sizeof text, "%0*d", (part->count > 1 && part->letter != 'w') || part->letter == 'y' ? 2 : 1,
             number);
    formatted_text(o, text);
}

// One side of the part's "A/P".
static void put_half(struct formatted *o, const struct format_part *part, bool afternoon)
{
    const size_t size = part->size / 2;
    formatted_put(o, (size == 2 ? "AM/PM" : part->text) + (afternoon ? size + 1 : 0), size);
}

static void put_parts(struct formatted *o, const struct format_section *s, const struct moment *m,
                      const struct region *program)
{
    char text[32];
    for (size_t i = 0; i < s->count; i++) {
        const struct format_part *part = &s->parts[i];
        const long long unit = part->letter == 'h' ? 3600 : part->letter == 'm' ? 60 : 1;
        switch (part->kind) {
        case PART_DATE: put_part(o, s, part, m, s->language ? s->language : program); break;
        case PART_HALF: put_half(o, part, m->second >= DAY / 2); break;
        case PART_ELAPSED:
            snprintf(text, sizeof text, "%0*lld", part->count > 1 ? 2 : 1, m->seconds / unit);
            formatted_text(o, text);
            break;
        case PART_SUBSECOND:
            snprintf(text, sizeof text, "%03d", m->fraction);
            formatted_text(o, program->point);
            formatted_put(o, text, part->count < 3 ? part->count : 3);
            break;
        default: formatted_put(o, part->text, part->size); break;
        }
    }
}

bool format_date(struct formatted *o, const struct format_section *s, double value, bool since_1904,
                 const struct region *program)
{
    struct format_section system;
    const char *code = s->system == SYSTEM_TIME ? program->time : program->long_date;
    if (value < DAY_FIRST || value >= DAY_END) return false;
    if (s->system && format_section_next(&code, &system)) s = &system;
    const bool elapsed = has_part(s, PART_ELAPSED, "hms", UINT8_MAX);
    const bool clock = elapsed || has_part(s, PART_DATE, "his", UINT8_MAX);
    // A length of time has a sign; a day before 1900 has none.
    const bool minus = value < 0 && (elapsed || (since_1904 && !has_part(s, PART_DATE, "ymd", UINT8_MAX)));
    long long step = clock ? 1000 : 1;
    for (size_t i = 0; i < s->count; i++)
        if (s->parts[i].kind == PART_SUBSECOND) step = s->parts[i].count == 1 ? 100 : s->parts[i].count == 2 ? 10 : 1;
    const struct moment m = moment_of(minus ? -value : value, since_1904, step);
    if (minus) formatted_text(o, "-");
    put_parts(o, s, &m, program);
    return true;
}

// Reads up to three numbers with `between` between them. Returns how many.
static int read_three(const char **text, char between, double numbers[3])
{
    int count = 0;
    for (char *end; count < 3 && **text >= '0' && **text <= '9'; *text = end + (*end == between && count < 3))
        numbers[count++] = strtod(*text, &end);
    return count;
}

bool format_date_number(const char *text, bool since_1904, double *value)
{
    double day[3] = {0}, time[3] = {0};
    *value = 0;
    if (text[strspn(text, "0123456789")] == '-') {
        if (read_three(&text, '-', day) < 3 || day[0] < 1 || day[0] > 9999 || day[1] > 12 || day[2] > 31) return false;
        const long long days = days_of((long long)day[0], (long long)day[1], (long long)day[2]);
        *value = (double)(since_1904 ? days - DAYS_1904 : days - (days > 0 && days < 61));
    } else if (!strchr(text, ':')) {
        return false;
    }
    text += *text == 'T';
    if (*text && *text != 'Z' && read_three(&text, ':', time) < 2) return false;
    *value += (3600 * time[0] + 60 * time[1] + time[2]) / DAY;
    return true;
}
