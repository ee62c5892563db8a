//! The executables of unit tests. A module's test files share one, which saves a link for each file. Every file keeps its
//! own `main`, under another name, and tests/unit_main.c calls the one that tests/run-unit asks for.
const std = @import("std");
const sources = @import("sources.zig");

/// ./run-tests runs `main`, and its --gate and --deep the programs that tests/unit/long.txt lists for them.
pub const Tier = enum { main, gate, deep };
pub const all_tiers = std.enums.values(Tier);

pub fn hasTier(tiers: []const Tier, tier: Tier) bool {
    return std.mem.indexOfScalar(Tier, tiers, tier) != null;
}

pub fn isInTiers(b: *std.Build, tiers: []const Tier, module: []const u8, program: []const u8) bool {
    if (std.mem.eql(Tier, tiers, all_tiers)) return true;
    for ([_]Tier{ .deep, .gate }) |tier| {
        if (sources.isListed(b, @tagName(tier), module, program)) return hasTier(tiers, tier);
    }
    return hasTier(tiers, .main);
}

/// Whether the program has external functions beside `main`: one of several files, or one that replaces a function of libc.
/// They would collide with those of other tests, or change what those call.
pub fn needsOwnExecutable(b: *std.Build, program: sources.Program) bool {
    if (program.files.len > 1) return true;
    var lines = std.mem.splitScalar(u8, sources.textOf(b, program.files[0]), '\n');
    var head: []const u8 = ""; // the last line that begins a declaration; a function's body begins with a line "{"
    while (lines.next()) |line| {
        if (line.len > 0 and (std.ascii.isAlphabetic(line[0]) or line[0] == '_')) head = line;
        if (!std.mem.eql(u8, line, "{")) continue;
        if (std.mem.indexOf(u8, head, "static ") == null and !std.mem.startsWith(u8, head, "int main(")) return true;
    }
    return false;
}

/// Adds the programs' sources, and the `main` that chooses among them.
pub fn addSources(b: *std.Build, root: *std.Build.Module, programs: []const sources.Program, flags: []const []const u8) void {
    var table: []const u8 = "";
    for (programs) |program| {
        const symbol = b.fmt("test_main_{x}", .{std.hash.Wyhash.hash(0, program.name)});
        const renaming = with(b, flags, &.{ "-include", b.pathFromRoot("tests/unit_main.h"), b.fmt("-DTEST_MAIN={s}", .{symbol}) });
        for (program.files) |file| root.addCSourceFile(.{ .file = b.path(file), .flags = renaming });
        table = b.fmt("{s}TEST(\"{s}\",{s})", .{ table, program.name, symbol });
    }
    // Most take no arguments, which UBSan would refuse in a call through a pointer.
    root.addCSourceFile(.{ .file = b.path("tests/unit_main.c"), .flags = with(b, flags, &.{ "-fno-sanitize=function", b.fmt("-DTESTS={s}", .{table}) }) });
    root.addCSourceFile(.{ .file = sources.stampOfTests(b), .flags = flags });
}

fn with(b: *std.Build, flags: []const []const u8, more: []const []const u8) []const []const u8 {
    return std.mem.concat(b.allocator, []const u8, &.{ flags, more }) catch @panic("OOM");
}
