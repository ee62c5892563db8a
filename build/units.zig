//! Joins a module's sources into units that are compiled as one: most of a small source's time goes for the headers and
//! for starting the compiler. Each source is written as if it stood alone, and is compiled so by `-Ddebug`, the
//! linters and the sanitizers of --full. So two meet in a unit only if neither has a word that the other keeps for itself: a macro, a
//! static name, a type or a constant. A source whose own name stands in a header that its module sees stays alone, and
//! two stay apart if they include different headers that define one name.
const std = @import("std");
const layers = @import("layers.zig");
const sources = @import("sources.zig");

const most = 12; // sources in a unit: more save little, and who changes one compiles them all

/// A set of words by their hashes: two that are taken for one stay apart, which costs nothing. This file runs unoptimised
/// over all sources at the start of each build, so what it does for a letter or a word calls little.
const Words = struct {
    slots: []u64 = &.{}, // 0: free
    count: usize = 0,

    fn put(w: *Words, a: std.mem.Allocator, hash: u64) void {
        if (2 * w.count >= w.slots.len) w.grow(a);
        var at = hash & (w.slots.len - 1);
        while (w.slots[at] != 0) : (at = (at + 1) & (w.slots.len - 1)) if (w.slots[at] == hash) return;
        w.slots[at] = hash;
        w.count += 1;
    }

    fn grow(w: *Words, a: std.mem.Allocator) void {
        const old = w.slots;
        w.slots = a.alloc(u64, @max(64, 4 * old.len)) catch @panic("OOM");
        @memset(w.slots, 0);
        w.count = 0;
        w.addAll(a, .{ .slots = old });
    }

    fn addAll(w: *Words, a: std.mem.Allocator, other: Words) void {
        for (other.slots) |hash| if (hash != 0) w.put(a, hash);
    }

    fn has(w: Words, hash: u64) bool {
        return std.mem.indexOfScalar(u64, w.slots, hash) != null;
    }

    fn meets(w: Words, other: Words) bool {
        if (other.count == 0) return false;
        for (w.slots) |hash| {
            if (hash == 0) continue;
            var at = hash & (other.slots.len - 1);
            while (other.slots[at] != 0) : (at = (at + 1) & (other.slots.len - 1)) if (other.slots[at] == hash) return true;
        }
        return false;
    }
};

const in_word = blk: {
    var table: [256]bool = @splat(false);
    for (&table, 0..) |*is_one, c| is_one.* = std.ascii.isAlphanumeric(c) or c == '_';
    break :blk table;
};

/// The hash of a word that goes on with `letter`; `first` before its first.
const first: u64 = 1;
fn hashed(hash: u64, letter: u8) u64 {
    const mixed = (hash ^ letter) *% 0x9e3779b97f4a7c15;
    return (mixed ^ mixed >> 29) | 1;
}

fn hashOf(word: []const u8) u64 {
    var hash = first;
    for (word) |letter| hash = hashed(hash, letter);
    return hash;
}

fn addWords(a: std.mem.Allocator, words: *Words, code: []const u8) void {
    var hash = first;
    for (code) |c| {
        if (in_word[c]) {
            hash = hashed(hash, c);
        } else if (hash != first) {
            words.put(a, hash);
            hash = first;
        }
    }
}

const Unit = struct {
    files: std.ArrayList([]const u8) = .empty,
    words: Words = .{},
    private: Words = .{},
    alone: bool = false,

    fn take(u: *Unit, a: std.mem.Allocator, file: []const u8, source: Source) void {
        u.files.append(a, file) catch @panic("OOM");
        u.alone = source.alone;
        u.words.addAll(a, source.words);
        u.private.addAll(a, source.private);
    }

    fn hasRoom(u: *const Unit, source: Source) bool {
        return !u.alone and !source.alone and u.files.items.len < most and
            !source.private.meets(u.words) and !u.private.meets(source.words);
    }
};

/// What was joined, by its sources: most programs of a build are made of the same modules.
var known: std.StringHashMapUnmanaged([]const std.Build.LazyPath) = .empty;

/// Sources of the module, as generated ones that include them.
pub fn join(b: *std.Build, module: layers.Module, files: []const []const u8) []const std.Build.LazyPath {
    if (files.len == 0) return &.{};
    const found = known.getOrPut(b.allocator, b.pathJoin(files)) catch @panic("OOM");
    if (!found.found_existing) found.value_ptr.* = joined(b, files, sources.seenBy(b, module));
    return found.value_ptr.*;
}

/// The names of headers, which must not meet a source's own in a unit.
const Headers = struct {
    declared: Words = .{},
    /// The words of inline functions, whose parameters and locals would shadow a source's variable.
    in_functions: Words = .{},

    fn add(h: *Headers, a: std.mem.Allocator, rivalry: *Rivalry, path: []const u8, text: []const u8) void {
        const code = withoutText(a, text);
        const declared = declarationsOf(a, code, true).private;
        h.declared.addAll(a, declared);
        rivalry.add(a, path, text, declared);
        var rest = code;
        while (std.mem.indexOf(u8, rest, "\nstatic inline ")) |begin| {
            const end = std.mem.indexOfPos(u8, rest, begin, "\n}") orelse rest.len;
            addWords(a, &h.in_functions, rest[begin..end]);
            rest = rest[end..];
        }
    }

    fn clashWith(h: Headers, source: Source) bool {
        return source.private.meets(h.declared) or source.variables.meets(h.in_functions);
    }
};

/// Rivals are headers that define the same name. Here a header's path counts as a word.
const Rivalry = struct {
    const Header = struct { text: []const u8, rivals: Words = .{}, reach: ?Reach = null };
    /// The headers with rivals that a text includes, also through others, and their rivals.
    const Reach = struct { included: Words = .{}, rivals: Words = .{} };

    headers: std.StringHashMapUnmanaged(Header) = .empty,
    definers: std.AutoHashMapUnmanaged(u64, std.ArrayList([]const u8)) = .empty, // by name

    fn add(r: *Rivalry, a: std.mem.Allocator, path: []const u8, text: []const u8, declared: Words) void {
        r.headers.put(a, path, .{ .text = text }) catch @panic("OOM");
        for (declared.slots) |name| {
            if (name == 0) continue;
            const definers = (r.definers.getOrPutValue(a, name, .empty) catch @panic("OOM")).value_ptr;
            for (definers.items) |other| {
                r.headers.getPtr(path).?.rivals.put(a, hashOf(other));
                r.headers.getPtr(other).?.rivals.put(a, hashOf(path));
            }
            definers.append(a, path) catch @panic("OOM");
        }
    }

    /// Only after the last `add`.
    fn reachOf(r: *Rivalry, a: std.mem.Allocator, text: []const u8) Reach {
        var reach: Reach = .{};
        var parts = std.mem.splitSequence(u8, text, "#include \"");
        _ = parts.first();
        while (parts.next()) |part| {
            const path = std.mem.sliceTo(part, '"');
            const header = r.headers.getPtr(path) orelse continue;
            if (header.reach == null) {
                header.reach = .{}; // for headers that include each other
                var below = r.reachOf(a, header.text);
                if (header.rivals.count > 0) below.included.put(a, hashOf(path));
                below.rivals.addAll(a, header.rivals);
                header.reach = below;
            }
            reach.included.addAll(a, header.reach.?.included);
            reach.rivals.addAll(a, header.reach.?.rivals);
        }
        return reach;
    }

    /// Keeps the source apart from those that include a rival of its headers, unless it does so itself.
    fn mark(r: *Rivalry, a: std.mem.Allocator, source: *Source, text: []const u8) void {
        const reach = r.reachOf(a, text);
        source.private.addAll(a, reach.included);
        for (reach.rivals.slots) |rival| if (rival != 0 and !reach.included.has(rival)) source.words.put(a, rival);
    }
};

var headers_by_folder: std.StringHashMapUnmanaged(Headers) = .empty;
var project_rivalry: Rivalry = .{};

fn readHeaders(b: *std.Build) void {
    for (layers.modules ++ layers.programs) |module| for (sources.foldersOf(b, module)) |folder| {
        var headers: Headers = .{};
        for (sources.filesIn(b, folder, ".h")) |file| {
            const path = b.pathJoin(&.{ folder, file });
            headers.add(b.allocator, &project_rivalry, path, sources.textOf(b, path));
        }
        headers_by_folder.put(b.allocator, folder, headers) catch @panic("OOM");
    };
}

fn joined(b: *std.Build, files: []const []const u8, seen: []const []const u8) []const std.Build.LazyPath {
    const a = b.allocator;
    const texts = a.alloc([]const u8, files.len) catch @panic("OOM");
    for (files, texts) |file, *text| text.* = sources.textOf(b, file);
    const headers = a.alloc(Headers, seen.len) catch @panic("OOM");
    if (headers_by_folder.count() == 0) readHeaders(b);
    for (seen, headers) |folder, *names| names.* = headers_by_folder.get(folder).?;
    const units = grouped(a, files, texts, headers, &project_rivalry);
    const out = a.alloc(std.Build.LazyPath, units.len) catch @panic("OOM");
    for (units, out) |unit, *path| path.* = if (unit.files.items.len == 1) b.path(unit.files.items[0]) else written(b, unit);
    return out;
}

/// Each source goes to the first unit that has room for it.
fn grouped(a: std.mem.Allocator, files: []const []const u8, texts: []const []const u8, headers: []const Headers, rivalry: *Rivalry) []const Unit {
    var units = std.ArrayList(Unit).empty;
    for (files, texts) |file, text| {
        var source = read(a, text);
        for (headers) |names| source.alone = source.alone or names.clashWith(source);
        rivalry.mark(a, &source, text);
        const unit = for (units.items) |*unit| {
            if (unit.hasRoom(source)) break unit;
        } else blk: {
            units.append(a, .{}) catch @panic("OOM");
            break :blk &units.items[units.items.len - 1];
        };
        unit.take(a, file, source);
    }
    return units.items;
}

fn written(b: *std.Build, unit: Unit) std.Build.LazyPath {
    var text = std.ArrayList(u8).empty;
    for (unit.files.items) |file|
        text.appendSlice(b.allocator, b.fmt("#include \"{s}\"\n", .{b.pathFromRoot(file)})) catch @panic("OOM");
    return b.addWriteFiles().add(b.fmt("{s}_and_others.c", .{std.fs.path.stem(unit.files.items[0])}), text.items);
}

const Source = struct {
    words: Words = .{},
    private: Words = .{},
    variables: Words = .{}, // those of the private names
    /// It tells headers or the compiler something that must not reach another source.
    alone: bool = false,
};

fn read(a: std.mem.Allocator, text: []const u8) Source {
    const code = withoutText(a, text);
    var source = declarationsOf(a, code, false);
    addWords(a, &source.words, code);
    // The kernel's headers define some types that libc's define, too.
    source.alone = source.alone or std.mem.indexOf(u8, code, "#include <linux/") != null;
    return source;
}

/// The names that a source keeps for itself, or all that a header defines. Declarations begin at a line's first column, as
/// `zig build fmt` has them.
fn declarationsOf(a: std.mem.Allocator, code: []const u8, is_header: bool) Source {
    var source: Source = .{};
    var lines = std.mem.splitScalar(u8, code, '\n');
    var defined = false;
    var in_enum = false;
    while (lines.next()) |whole| {
        const line = withoutAttribute(if (is_header) unnested(whole) else whole);
        if (line.len == 0 or (line[0] == ' ' and !in_enum)) continue;
        if (line[0] == '#') {
            var parts = tokens(line);
            const what = parts.next() orelse continue;
            if (is(what, "define")) source.private.put(a, hashOf(parts.next() orelse continue));
            defined = defined or is(what, "define");
            source.alone = source.alone or is(what, "pragma") or (is(what, "include") and defined);
            continue;
        }
        const declares = std.ascii.isAlphabetic(line[0]);
        if (!in_enum and !declares and line[0] != '}') continue;
        in_enum = in_enum or (declares and std.mem.indexOf(u8, line, "enum ") != null and std.mem.indexOfScalar(u8, line, '{') != null);
        const is_opaque_type = std.mem.startsWith(u8, line, "struct ") and std.mem.indexOfAny(u8, line, "({") == null;
        if (in_enum or !declares or if (is_header) !is_opaque_type else isPrivate(line)) keepNames(a, &source, line, in_enum);
        if (std.mem.indexOfScalar(u8, line, '}') != null) in_enum = false;
    }
    return source;
}

/// The line without its indentation if it begins a type within a struct, which C knows outside of it, too.
fn unnested(line: []const u8) []const u8 {
    if (line.len == 0 or line[line.len - 1] != '{') return line;
    const bare = std.mem.trimStart(u8, line, " ");
    return if (isPrivate(bare)) bare else line;
}

fn withoutAttribute(line: []const u8) []const u8 {
    if (!std.mem.startsWith(u8, line, "__attribute__")) return line;
    return line[std.mem.indexOf(u8, line, "static ") orelse 0 ..];
}

fn isPrivate(line: []const u8) bool {
    inline for (.{ "static ", "typedef " }) |start| if (std.mem.startsWith(u8, line, start)) return true;
    // A function that merely returns such a type is known to all.
    const is_function = line[std.mem.indexOfAny(u8, line, "({=") orelse 0] == '(' and std.mem.indexOf(u8, line, "__attribute__") == null;
    inline for (.{ "struct ", "union ", "enum " }) |start| if (std.mem.startsWith(u8, line, start)) return !is_function;
    return false;
}

/// What a line declares stands before a sign that ends a name. A function's parameters and a value don't matter.
fn keepNames(a: std.mem.Allocator, source: *Source, line: []const u8, in_enum: bool) void {
    var words = tokens(line);
    while (words.next()) |word| {
        const rest = std.mem.trimStart(u8, line[words.index..], " ");
        if (std.mem.startsWith(u8, rest, "(*")) return source.private.put(a, hashOf(words.next() orelse return)); // a pointer to a function
        const ends = rest.len == 0 or std.mem.indexOfScalar(u8, "([=;,{}", rest[0]) != null;
        if (!ends or std.ascii.isDigit(word[0]) or (in_enum and isInValue(line[0..words.index]))) continue;
        if (is(word, "__attribute__") or is(word, "enum") or is(word, "struct") or is(word, "union")) continue;
        source.private.put(a, hashOf(word));
        if (!in_enum and rest.len > 0 and rest[0] != '(' and rest[0] != '{') source.variables.put(a, hashOf(word));
        if (!in_enum and rest.len > 0 and (rest[0] == '(' or rest[0] == '=')) return;
    }
}

/// Whether this beginning of an enum's line ends in a constant's value.
fn isInValue(before: []const u8) bool {
    return before[std.mem.lastIndexOfAny(u8, before, "=,{}") orelse return false] == '=';
}

/// The text with blanks for comments and quoted text.
fn withoutText(a: std.mem.Allocator, text: []const u8) []const u8 {
    const out = a.dupe(u8, text) catch @panic("OOM");
    var i: usize = 0;
    while (i < out.len) {
        const c = text[i];
        const end = if (c == '"' or c == '\'') quoted(text[i..]) else if (c == '/') comment(text[i..]) else 0;
        if (end > 0) for (out[i .. i + end]) |*letter| {
            if (letter.* != '\n') letter.* = ' ';
        };
        i += @max(end, 1);
    }
    return out;
}

fn comment(text: []const u8) usize {
    if (std.mem.startsWith(u8, text, "//")) return std.mem.indexOfScalar(u8, text, '\n') orelse text.len;
    if (std.mem.startsWith(u8, text, "/*")) return (std.mem.indexOf(u8, text, "*/") orelse text.len - 2) + 2;
    return 0;
}

fn quoted(text: []const u8) usize {
    var i: usize = 1;
    while (i < text.len and text[i] != text[0]) i += if (text[i] == '\\') 2 else 1;
    return @min(i + 1, text.len);
}

const Tokens = struct {
    text: []const u8,
    index: usize = 0,

    fn next(t: *Tokens) ?[]const u8 {
        while (t.index < t.text.len and !in_word[t.text[t.index]]) t.index += 1;
        const from = t.index;
        while (t.index < t.text.len and in_word[t.text[t.index]]) t.index += 1;
        return if (t.index > from) t.text[from..t.index] else null;
    }
};

fn tokens(text: []const u8) Tokens {
    return .{ .text = text };
}

fn is(word: []const u8, other: []const u8) bool {
    return std.mem.eql(u8, word, other);
}

fn expectUnits(expected: usize, texts: []const []const u8) !void {
    try expectUnitsBeside("", expected, texts);
}

fn expectUnitsBeside(header: []const u8, expected: usize, texts: []const []const u8) !void {
    var arena = std.heap.ArenaAllocator.init(std.testing.allocator);
    defer arena.deinit();
    const names = [_][]const u8{"a.c"} ** 4;
    var headers: Headers = .{};
    var rivalry: Rivalry = .{};
    headers.add(arena.allocator(), &rivalry, "first.h", header);
    headers.add(arena.allocator(), &rivalry, "outer.h", "#include \"second.h\"\n");
    headers.add(arena.allocator(), &rivalry, "second.h", "struct twin {\n    int x;\n};\n");
    try std.testing.expectEqual(expected, grouped(arena.allocator(), names[0..texts.len], texts, &.{headers}, &rivalry).len);
}

test "what a source keeps for itself stays out of others that have the word" {
    const other = "int other(void)\n{\n    return look(1);\n}\n";
    try expectUnits(1, &.{ "static int seen(void)\n{\n    return 1;\n}\n", other });
    try expectUnits(2, &.{ "static int look(int x)\n{\n    return x;\n}\n", other });
    try expectUnits(2, &.{ other, "static int look(int x)\n{\n    return x;\n}\n" });
    try expectUnits(2, &.{ "__attribute__((format(printf, 1, 2))) static int look(const char *f, ...);\n", other });
    try expectUnits(2, &.{ "#define look 1\n", other });
    try expectUnits(2, &.{ "enum {\n    here,\n    look = 2,  // ms\n};\n", other });
    try expectUnits(2, &.{ "struct look {\n    int x;\n};\n", other });
}

test "values of constants and public functions are nobody's own" {
    const other = "int other(void)\n{\n    return look(4);\n}\n";
    try expectUnits(1, &.{ "enum { here = 4, there = look };\n", other });
    try expectUnits(2, &.{ "enum { here = 4, look };\n", other });
    try expectUnits(1, &.{ "enum result look(int x)\n{\n    return x;\n}\n", other });
    try expectUnits(2, &.{ "static enum result look(int x)\n{\n    return x;\n}\n", other });
    try expectUnits(1, &.{ "typedef int (*see)(void);\n", other });
    try expectUnits(2, &.{ "typedef bool (*look)(void);\n", other });
    try expectUnits(2, &.{ "enum { look = sizeof(int) };\n", other });
}

test "a source stays alone if a header that another may include has its name" {
    const function: []const []const u8 = &.{ "static int look(void)\n{\n    return 1;\n}\n", "int a;\n" };
    const inline_function = "\nstatic inline int twice(int look)\n{\n    return 2 * look;\n}\n";
    try expectUnitsBeside("bool look(int x);\n", 2, function);
    try expectUnitsBeside("bool see(int look);\n", 1, function);
    try expectUnitsBeside(inline_function, 1, function);
    try expectUnitsBeside(inline_function, 2, &.{ "static int look[4];\n", "int a;\n" });
    try expectUnitsBeside("struct look {\n    int x;\n};\n", 2, &.{ "struct look {\n    int y;\n};\n", "int a;\n" });
    try expectUnitsBeside("struct see {\n    struct look {\n    } x;\n};\n", 2, &.{ "struct look {\n    int y;\n};\n", "int a;\n" });
    try expectUnitsBeside("struct look;\n", 1, &.{ "struct look {\n    int y;\n};\n", "int a;\n" });
    try expectUnits(2, &.{ "#include <linux/tcp.h>\n", "int a;\n" });
}

test "two headers that define one name never meet" {
    const texts: []const []const u8 = &.{ "#include \"first.h\"\n", "#include \"outer.h\"\n" };
    const twin = "struct twin {\n    int y;\n};\n";
    try expectUnitsBeside("struct other {\n    int y;\n};\n", 1, texts);
    try expectUnitsBeside(twin, 2, texts);
    try expectUnitsBeside(twin, 1, &.{ texts[1], texts[1] });
}

test "words in comments and quotes meet nothing" {
    const own = "static int look(void)\n{\n    return 1;\n}\n";
    try expectUnits(1, &.{ own, "// look\nint a;  /* look\n   look */\nconst char *b = \"look \\\" look\";\n" });
}

test "who tells headers something stays alone" {
    try expectUnits(2, &.{ "#define _SOURCE 1\n#include <stdio.h>\n", "int a;\n" });
    try expectUnits(2, &.{ "#pragma once\n", "int a;\n" });
    try expectUnits(1, &.{ "#include <stdio.h>\n", "int a;\n" });
}
