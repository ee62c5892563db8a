//! Finds a module's sources and makes the include folder that shows it only the headers it may see.
const std = @import("std");
const layers = @import("layers.zig");
const nearest = @import("only.zig");
const units = @import("units.zig");

/// Names of the `.c` files that lie directly in `folder`, sorted; none if the folder is missing.
pub fn cFiles(b: *std.Build, folder: []const u8) []const []const u8 {
    return filesIn(b, folder, ".c");
}

/// A module's sources under the root, those of its parts too.
pub fn filesOf(b: *std.Build, module: layers.Module) []const []const u8 {
    var list = std.ArrayList([]const u8).empty;
    for (foldersOf(b, module)) |folder| {
        for (cFiles(b, folder)) |file| list.append(b.allocator, b.fmt("{s}/{s}", .{ folder, file })) catch @panic("OOM");
    }
    return list.items;
}

pub fn foldersOf(b: *std.Build, module: layers.Module) []const []const u8 {
    const list = b.allocator.alloc([]const u8, 1 + module.parts.len) catch @panic("OOM");
    list[0] = module.name;
    for (module.parts, list[1..]) |part, *folder| folder.* = b.fmt("{s}/{s}", .{ module.name, part });
    return list;
}

/// A test program: `name.c` of a folder, or all sources of a folder `name` in it that has a main.c.
pub const Program = struct { name: []const u8, files: []const []const u8 };

pub fn programsIn(b: *std.Build, folder: []const u8) []const Program {
    var list = std.ArrayList(Program).empty;
    for (cFiles(b, folder)) |file| {
        const files = b.allocator.dupe([]const u8, &.{b.fmt("{s}/{s}", .{ folder, file })}) catch @panic("OOM");
        list.append(b.allocator, .{ .name = std.fs.path.stem(file), .files = files }) catch @panic("OOM");
    }
    const io = b.graph.io;
    var dir = b.build_root.handle.openDir(io, folder, .{ .iterate = true }) catch return list.items;
    defer dir.close(io);
    var it = dir.iterate();
    while (it.next(io) catch @panic("cannot list a folder of tests")) |entry| {
        const inner = b.fmt("{s}/{s}", .{ folder, entry.name });
        if (entry.kind != .directory or !exists(b, b.fmt("{s}/main.c", .{inner}))) continue;
        var files = std.ArrayList([]const u8).empty;
        for (cFiles(b, inner)) |file| files.append(b.allocator, b.fmt("{s}/{s}", .{ inner, file })) catch @panic("OOM");
        list.append(b.allocator, .{ .name = b.dupe(entry.name), .files = files.items }) catch @panic("OOM");
    }
    return list.items;
}

/// Whether -Donly=MODULE or -Donly=MODULE/PROGRAM means this program of tests.
pub fn chosen(b: *std.Build, only: ?[]const u8, module: []const u8, program: []const u8) bool {
    const name = only orelse return true;
    return std.mem.eql(u8, name, module) or std.mem.eql(u8, name, b.fmt("{s}/{s}", .{ module, program }));
}

/// Whether the module is the application's, or sees it.
pub fn needsLlm(module: layers.Module) bool {
    for (module.sees) |seen| if (layers.isLlm(seen)) return true;
    return layers.isLlm(module.name);
}

/// Whether this is for `./run-tests --full`.
pub fn full(b: *std.Build) bool {
    return b.graph.environ_map.get("MYCEL_FULL") != null;
}

/// Whether tests/unit/long.txt leaves the program to --full; then `step` says so in its place.
pub fn leftOut(b: *std.Build, step: *std.Build.Step, suite: []const u8, module: []const u8, program: []const u8) bool {
    if (full(b) or !isListed(b, suite, module, program)) return false;
    step.dependOn(&asTest(b, b.addSystemCommand(&.{ "tests/run-unit", suite, module, program })).step);
    return true;
}

/// Whether a row of tests/unit/long.txt names the program for that suite.
pub fn isListed(b: *std.Build, suite: []const u8, module: []const u8, program: []const u8) bool {
    var lines = std.mem.splitScalar(u8, textOf(b, "tests/unit/long.txt"), '\n');
    while (lines.next()) |line| {
        const first, const rest = std.mem.cutScalar(u8, line, ' ') orelse continue;
        if (std.mem.eql(u8, first, suite) and chosen(b, rest, module, program)) return true;
    }
    return false;
}

/// Lets `step` fail if -Donly names no test.
pub fn needTests(b: *std.Build, step: *std.Build.Step, only: ?[]const u8) void {
    const name = only orelse return;
    var names = std.ArrayList([]const u8).empty;
    for (layers.modules ++ layers.programs) |module| {
        for (programsIn(b, b.fmt("tests/unit/{s}", .{module.name}))) |program| {
            if (chosen(b, only, module.name, program.name)) return;
            const both = [_][]const u8{ module.name, b.fmt("{s}/{s}", .{ module.name, program.name }) };
            names.appendSlice(b.allocator, &both) catch @panic("OOM");
        }
    }
    step.dependOn(&b.addFail(nearest.message(b.allocator, name, names.items, "MODULE or MODULE/FILE of tests/unit")).step);
}

/// Names of the files in `folder` that end in `suffix`, sorted.
pub fn filesIn(b: *std.Build, folder: []const u8, suffix: []const u8) []const []const u8 {
    var list = std.ArrayList([]const u8).empty;
    const io = b.graph.io;
    var dir = b.build_root.handle.openDir(io, folder, .{ .iterate = true }) catch return &.{};
    defer dir.close(io);
    var it = dir.iterate();
    while (it.next(io) catch @panic("cannot list a source folder")) |entry| {
        if (entry.kind == .file and std.mem.endsWith(u8, entry.name, suffix))
            list.append(b.allocator, b.dupe(entry.name)) catch @panic("OOM");
    }
    std.mem.sort([]const u8, list.items, {}, struct {
        fn less(_: void, x: []const u8, y: []const u8) bool {
            return std.mem.lessThan(u8, x, y);
        }
    }.less);
    return list.items;
}

pub fn exists(b: *std.Build, file: []const u8) bool {
    b.build_root.handle.access(b.graph.io, file, .{}) catch return false;
    return true;
}

/// A folder with `NAME/*.h` of the module and of those it sees, and nothing else. Message tables (`.def`) count as headers.
/// It holds links and keeps its name as long as the module sees the same others, so that a changed header compiles only
/// what includes it.
pub fn headersOf(b: *std.Build, module: layers.Module) std.Build.LazyPath {
    const folders = seenBy(b, module);
    var key = std.hash.Wyhash.init(0);
    for (folders) |folder| {
        key.update(folder);
        key.update("\n");
    }
    const is_test = std.mem.startsWith(u8, module.name, "tests/unit/");
    var hidden = std.ArrayList([]const u8).empty;
    for (layers.modules) |owner| for (owner.private) |header| {
        const is_shown = is_test or std.mem.eql(u8, owner.name, module.name);
        if (is_shown) key.update(header) else hidden.append(b.allocator, header) catch @panic("OOM");
    };
    const place = b.cache_root.join(b.allocator, &.{ "headers", b.fmt("{x}", .{key.final()}) }) catch @panic("OOM");
    const made = linked.getOrPut(b.allocator, place) catch @panic("OOM");
    if (!made.found_existing) {
        for (module.private) |header| keepToFolder(b, module, header);
        for (folders) |folder| linkHeaders(b, place, folder, hidden.items);
    }
    return .{ .cwd_relative = place };
}

/// All of a module's folders share one include folder, so that one can't hide a private header from the others.
fn keepToFolder(b: *std.Build, module: layers.Module, header: []const u8) void {
    const include = b.fmt("#include \"{s}\"", .{header});
    for (filesOf(b, module)) |file| {
        if (std.mem.eql(u8, std.fs.path.dirname(file).?, std.fs.path.dirname(header).?)) continue;
        if (std.mem.indexOf(u8, textOf(b, file), include) != null)
            std.debug.panic("{s} includes {s}, which is private to its folder (build/layers.zig)", .{ file, header });
    }
}

/// The folders whose headers the module may include.
pub fn seenBy(b: *std.Build, module: layers.Module) []const []const u8 {
    var folders = std.ArrayList([]const u8).empty;
    folders.appendSlice(b.allocator, foldersOf(b, module)) catch @panic("OOM");
    for (module.sees) |name| {
        for (layers.modules ++ layers.programs) |seen| {
            if (std.mem.eql(u8, seen.name, name)) folders.appendSlice(b.allocator, foldersOf(b, seen)) catch @panic("OOM");
        }
    }
    return folders.items;
}

/// Folders of headers that this build has looked at.
var linked: std.StringHashMapUnmanaged(void) = .empty;

fn linkHeaders(b: *std.Build, place: []const u8, folder: []const u8, hidden: []const []const u8) void {
    const io = b.graph.io;
    var from = b.build_root.handle.openDir(io, folder, .{ .iterate = true }) catch return;
    defer from.close(io);
    const inner = b.pathJoin(&.{ place, folder });
    var to = std.Io.Dir.cwd().createDirPathOpen(io, inner, .{}) catch |err| std.debug.panic("cannot make {s}: {t}", .{ inner, err });
    defer to.close(io);
    var it = from.iterate();
    while (it.next(io) catch @panic("cannot list a header folder")) |entry| {
        const header = std.mem.endsWith(u8, entry.name, ".h") or std.mem.endsWith(u8, entry.name, ".def") or
            std.mem.endsWith(u8, entry.name, ".inc");
        if (entry.kind != .file or !header) continue;
        const path = b.pathJoin(&.{ folder, entry.name });
        if (contains(hidden, path)) {
            to.deleteFile(io, entry.name) catch {}; // an earlier build may have linked it
            continue;
        }
        const target = b.pathFromRoot(path);
        var buffer: [std.fs.max_path_bytes]u8 = undefined;
        if (to.readLink(io, entry.name, &buffer)) |size| {
            if (std.mem.eql(u8, buffer[0..size], target)) continue;
            to.deleteFile(io, entry.name) catch {}; // the checkout was moved
        } else |_| {}
        to.symLink(io, target, entry.name, .{}) catch |err| if (err != error.PathAlreadyExists)
            std.debug.panic("cannot link {s}: {t}", .{ target, err });
    }
}

/// A source that says what all headers of these folders hold, for each program and library made of sources that may
/// include them. Zig forgets which headers a source includes once it finds its object in the cache: it would link an old
/// library after a change.
pub fn stampOf(b: *std.Build, folders: []const []const u8) std.Build.LazyPath {
    return stampWith(b, folders, &.{});
}

/// The same for `files`, too: sources that others include (build/units.zig).
fn stampWith(b: *std.Build, folders: []const []const u8, files: []const []const u8) std.Build.LazyPath {
    var all = std.hash.Wyhash.init(0);
    for (folders) |folder| all.update(std.mem.asBytes(&hashOf(b, folder)));
    for (files) |file| all.update(textOf(b, file));
    return b.addWriteFiles().add("headers.c", b.fmt("typedef int headers_{x};\n", .{all.final()}));
}

/// The same for headers of tests, which one folder's lend to another's.
pub fn stampOfTests(b: *std.Build) std.Build.LazyPath {
    var folders = std.ArrayList([]const u8).empty;
    folders.appendSlice(b.allocator, &.{ "tests", "tests/fake" }) catch @panic("OOM");
    for (layers.modules ++ layers.programs) |module|
        folders.append(b.allocator, b.fmt("tests/unit/{s}", .{module.name})) catch @panic("OOM");
    return stampOf(b, folders.items);
}

/// A name for an object of one source, which can't have another one beside it.
pub fn stampedName(b: *std.Build, module: layers.Module, file: []const u8) []const u8 {
    var all = std.hash.Wyhash.init(0);
    for (seenBy(b, module)) |folder| all.update(std.mem.asBytes(&hashOf(b, folder)));
    return b.fmt("{s}-{x}", .{ std.fs.path.stem(file), all.final() });
}

/// Of the headers that lie directly in the folder.
fn hashOf(b: *std.Build, folder: []const u8) u64 {
    const known = hashes.getOrPut(b.allocator, folder) catch @panic("OOM");
    if (known.found_existing) return known.value_ptr.*;
    var key = std.hash.Wyhash.init(0);
    for ([_][]const u8{ ".h", ".def", ".inc", ".hip" }) |suffix| for (filesIn(b, folder, suffix)) |file| {
        const path = b.pathJoin(&.{ folder, file });
        key.update(path);
        key.update(textOf(b, path));
    };
    known.value_ptr.* = key.final();
    return known.value_ptr.*;
}

/// Read once for all that ask.
pub fn textOf(b: *std.Build, file: []const u8) []const u8 {
    const known = texts.getOrPut(b.allocator, file) catch @panic("OOM");
    if (!known.found_existing)
        known.value_ptr.* = b.build_root.handle.readFileAlloc(b.graph.io, file, b.allocator, .limited(1 << 24)) catch |err|
            std.debug.panic("cannot read {s}: {t}", .{ file, err });
    return known.value_ptr.*;
}

var texts: std.StringHashMapUnmanaged([]const u8) = .empty;

var hashes: std.StringHashMapUnmanaged(u64) = .empty;

/// Adds the module's sources that are built for the baseline machine; `joined`: several as one (build/units.zig).
pub fn addModule(b: *std.Build, root: *std.Build.Module, module: layers.Module, flags: []const []const u8, joined: bool) void {
    addFiles(b, root, module, plainFilesOf(b, module), flags, joined);
}

/// The same for some of them.
pub fn addFiles(b: *std.Build, root: *std.Build.Module, module: layers.Module, plain: []const []const u8, flags: []const []const u8, joined: bool) void {
    if (joined) {
        for (units.join(b, module, plain)) |unit| root.addCSourceFile(.{ .file = unit, .flags = flags });
    } else {
        for (plain) |file| root.addCSourceFile(.{ .file = b.path(file), .flags = flags });
    }
    root.addCSourceFile(.{ .file = stampWith(b, seenBy(b, module), if (joined) plain else &.{}), .flags = flags });
}

/// Makes `step` print the units of all modules, each path on a line.
pub fn listUnits(b: *std.Build, step: *std.Build.Step) void {
    const print = b.addSystemCommand(&.{ "printf", "%s\\n" });
    for (layers.modules ++ layers.programs) |module| {
        for (units.join(b, module, plainFilesOf(b, module))) |unit| print.addFileArg(unit);
    }
    print.stdio = .inherit;
    step.dependOn(&print.step);
}

/// The module's sources that are built for the baseline machine.
pub fn plainFilesOf(b: *std.Build, module: layers.Module) []const []const u8 {
    var plain = std.ArrayList([]const u8).empty;
    for (filesOf(b, module)) |file| if (isaOf(file) == null) plain.append(b.allocator, file) catch @panic("OOM");
    return plain.items;
}

/// The instruction set that a file's name asks for, or null for the baseline.
pub fn isaOf(file: []const u8) ?layers.Isa {
    for (layers.isas) |isa| if (std.mem.endsWith(u8, file, isa.suffix)) return isa;
    return null;
}

/// A test's run: in the root, always run, and silent unless it fails (tests/run-unit keeps its log).
pub fn asTest(b: *std.Build, run: *std.Build.Step.Run) *std.Build.Step.Run {
    run.setCwd(b.path("."));
    run.has_side_effects = true;
    // A check of the status captures the output, which then appears only after a failure.
    if (b.graph.environ_map.get("MYCEL_SHOW") == null) run.expectExitCode(0);
    return run;
}

/// Which modules a program that names these must be linked with: what is seen, and what that sees in turn.
pub fn closure(names: []const []const u8) [layers.modules.len]bool {
    var needed = [_]bool{false} ** layers.modules.len;
    for (layers.modules, 0..) |module, at| needed[at] = contains(names, module.name);
    // A module stands after everything that it sees, so one walk from the end is enough.
    var i: usize = layers.modules.len;
    while (i > 0) {
        i -= 1;
        if (!needed[i]) continue;
        for (layers.modules, 0..) |below, at| {
            if (contains(layers.modules[i].sees, below.name)) needed[at] = true;
        }
    }
    return needed;
}

pub fn contains(names: []const []const u8, name: []const u8) bool {
    for (names) |one| if (std.mem.eql(u8, one, name)) return true;
    return false;
}
