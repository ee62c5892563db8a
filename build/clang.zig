//! Tests and the program under ASan+UBSan or with counters of lines, and libFuzzer targets: the system's clang over the same table (Zig ships none of these runtimes).
const std = @import("std");
const layers = @import("layers.zig");
const nearest = @import("only.zig");
const sources = @import("sources.zig");
const system = @import("system.zig");
const unit_tests = @import("unit_tests.zig");
const units = @import("units.zig");

const compiler = "clang";
/// The same for tests and fuzzers, so that each source is compiled once for both.
const sanitizers = [_][]const u8{ "-fsanitize=address,undefined", "-fno-sanitize-recover=all", "-fno-omit-frame-pointer" };

const counters = [_][]const u8{ "-fprofile-instr-generate", "-fcoverage-mapping" };

/// Named as its suite.
pub const Flavour = enum { asan, coverage };

/// Coverage, which leads a fuzzer, is a call for each comparison. No fuzzer's way depends on these, where tests compute most.
const without_coverage = [_][]const u8{ "llm/hip/cpu/", "bench/", "tests/unit/", "tests/sanitized_program.c" };

/// Of wide kernels: the same sources are looked at whole as portable code, and UBSan takes minutes here.
const of_wide = [_][]const u8{ "-fsanitize=address", "-fno-omit-frame-pointer" };

/// Objects that modules hold beside their sources.
pub const Held = struct { images: std.Build.LazyPath, helpers: std.Build.LazyPath, page: std.Build.LazyPath, runner: std.Build.LazyPath, toolkit: std.Build.LazyPath };

const Objects = struct {
    b: *std.Build,
    flavour: Flavour = .asan,
    held: Held,
    built: std.StringHashMapUnmanaged([]const std.Build.LazyPath) = .empty,

    fn extra(o: *const Objects) []const []const u8 {
        return if (o.flavour == .asan) &sanitizers else &counters;
    }

    /// `source`: the file `path`, or a unit that it is joined into.
    fn compile(o: *Objects, path: []const u8, source: std.Build.LazyPath, light: bool, headers: std.Build.LazyPath) ?std.Build.LazyPath {
        const b = o.b;
        const isa = sources.isaOf(std.fs.path.basename(path));
        if (isa) |wanted| if (wanted.arch != b.graph.host.result.cpu.arch) return null;
        const run = b.addSystemCommand(&.{ compiler, "-c", "-gline-tables-only", if (light) "-O0" else "-O1" });
        run.setName(b.fmt("clang {s}", .{path}));
        run.addArgs(&layers.flags);
        if (std.mem.startsWith(u8, path, "tests/fuzz/")) run.addArg("-Wno-missing-prototypes"); // libFuzzer declares what it calls
        if (isa) |wanted| run.addArgs(wanted.flags);
        run.addArgs(if (isa == null or o.flavour == .coverage) o.extra() else &of_wide);
        const covered = for (without_coverage) |folder| {
            if (std.mem.startsWith(u8, path, folder)) break false;
        } else isa == null;
        if (covered and o.flavour == .asan) run.addArg("-fsanitize=fuzzer-no-link");
        run.addPrefixedDirectoryArg("-I", headers);
        run.addPrefixedDirectoryArg("-I", b.path("tests"));
        run.addArgs(&.{ "-MD", "-MF" });
        _ = run.addDepFileOutputArg("deps.d");
        run.addFileArg(source);
        run.addArg("-o");
        return run.addOutputFileArg("out.o");
    }

    fn module(o: *Objects, m: layers.Module) []const std.Build.LazyPath {
        if (o.built.get(m.name)) |found| return found;
        const b = o.b;
        var list = std.ArrayList(std.Build.LazyPath).empty;
        const headers = sources.headersOf(b, m);
        // Joining saves the time for headers, which is most of it where nothing is optimised.
        const joined = m.light and !sources.full(b);
        if (joined) for (units.join(b, m, sources.plainFilesOf(b, m))) |unit|
            list.append(b.allocator, o.compile(b.fmt("{s}/", .{m.name}), unit, true, headers).?) catch @panic("OOM");
        for (sources.filesOf(b, m)) |file| {
            if (joined and sources.isaOf(file) == null) continue;
            const object = o.compile(file, b.path(file), m.light, headers) orelse continue;
            list.append(b.allocator, object) catch @panic("OOM");
        }
        if (m.images) list.append(b.allocator, o.held.images) catch @panic("OOM");
        if (m.helpers) list.append(b.allocator, o.held.helpers) catch @panic("OOM");
        if (m.runner) list.append(b.allocator, o.held.runner) catch @panic("OOM");
        if (m.toolkit) list.append(b.allocator, o.held.toolkit) catch @panic("OOM");
        if (m.page) list.append(b.allocator, o.held.page) catch @panic("OOM");
        o.built.put(b.allocator, m.name, list.items) catch @panic("OOM");
        return list.items;
    }

    fn linkModule(o: *Objects, run: *std.Build.Step.Run, m: layers.Module) void {
        for (o.module(m)) |object| run.addFileArg(object);
        for (m.libs) |lib| run.addArg(o.b.fmt("-l{s}", .{system.linkName(o.b, lib)}));
    }

    fn program(o: *Objects, paths: []const []const u8, sees: []const []const u8, link: []const []const u8) std.Build.LazyPath {
        const run = std.Build.Step.Run.create(o.b, o.b.fmt("clang link {s}", .{paths[0]}));
        o.addLinking(run, paths, sees, link);
        return run.addOutputFileArg(std.fs.path.stem(paths[0]));
    }

    /// Adds the command that links `paths` with the modules named, up to its `-o`. The first module is the one that they belong to.
    fn addLinking(o: *Objects, run: *std.Build.Step.Run, paths: []const []const u8, sees: []const []const u8, link: []const []const u8) void {
        const b = o.b;
        const path = paths[0];
        const view = layers.Module{ .name = std.fs.path.dirname(path).?, .sees = sees };
        const light = for (layers.modules ++ layers.programs) |m| {
            if (std.mem.eql(u8, sees[0], m.name)) break m.light;
        } else false;
        run.addArgs(&.{ compiler, "-fuse-ld=lld" });
        run.addArgs(o.extra());
        run.addArgs(link);
        for (paths) |file| run.addFileArg(o.compile(file, b.path(file), light, sources.headersOf(b, view)).?);
        run.addArg("-Wl,--start-lib"); // as out of a library: only what the program needs is linked
        for (layers.programs) |m| {
            for (sees) |name| if (std.mem.eql(u8, name, m.name)) o.linkModule(run, m);
        }
        for (layers.modules, sources.closure(sees)) |m, wanted| if (wanted) o.linkModule(run, m);
        run.addArg("-Wl,--end-lib");
        run.addArg("-o");
    }
};

pub fn tests(b: *std.Build, step: *std.Build.Step, flavour: Flavour, only: ?[]const u8, tiers: []const unit_tests.Tier, held: Held, fake_driver: std.Build.LazyPath) void {
    sources.needTests(b, step, only);
    var o = Objects{ .b = b, .held = held, .flavour = flavour };
    for (layers.modules ++ layers.programs) |m| {
        const folder = b.fmt("tests/unit/{s}", .{m.name});
        for (sources.programsIn(b, folder)) |test_program| {
            if (!sources.chosen(b, only, m.name, test_program.name)) continue;
            if (!unit_tests.isInTiers(b, tiers, m.name, test_program.name)) continue;
            if (sources.leftOut(b, step, @tagName(flavour), m.name, test_program.name)) continue;
            const sees = std.mem.concat(b.allocator, []const u8, &.{ &.{ m.name, "bench/sim" }, m.sees }) catch @panic("OOM");
            const run = b.addSystemCommand(&.{ "tests/run-unit", @tagName(flavour), m.name, test_program.name });
            if (flavour == .coverage) { // whose report needs the programs
                run.addFileArg(o.program(test_program.files, sees, &.{"-lcmocka"}));
                run.addFileArg(fake_driver);
            } else {
                const name = std.mem.replaceOwned(u8, b.allocator, m.name, "/", "-") catch @panic("OOM");
                run.addArg(b.fmt(".cache/tests/asan/{s}-{s}", .{ name, std.fs.path.stem(test_program.name) }));
                run.addFileArg(fake_driver);
                run.addArg("tests/link-and-run");
                o.addLinking(run, test_program.files, sees, &.{"-lcmocka"});
            }
            step.dependOn(&sources.asTest(b, run).step);
        }
    }
}

/// zig-out/tests/mycel-FLAVOUR: the whole program, from the objects of the tests. tests/sanitized_peers.py runs peers of it.
pub fn wholeProgram(b: *std.Build, step: *std.Build.Step, flavour: Flavour, main: layers.Module, held: Held) void {
    var o = Objects{ .b = b, .held = held, .flavour = flavour };
    const result = o.program(&.{ b.fmt("{s}/main.c", .{main.name}), "tests/sanitized_program.c" }, main.sees, &.{});
    step.dependOn(&b.addInstallFile(result, b.fmt("tests/mycel-{t}", .{flavour})).step);
}

/// tests/fuzz/MODULE_*.c says by its name which module (and what it sees) is linked: node_task_x.c node/task.
pub fn fuzzed(b: *std.Build, file: []const u8) ?layers.Module {
    var found: ?layers.Module = null;
    var longest: usize = 0;
    for (layers.modules ++ layers.programs) |m| {
        const whole = std.mem.replaceOwned(u8, b.allocator, m.name, "/", "_") catch @panic("OOM");
        for ([_][]const u8{ std.fs.path.basename(m.name), whole }) |name| {
            if (!std.mem.startsWith(u8, file, b.fmt("{s}_", .{name}))) continue;
            if (name.len <= longest) continue;
            found = m;
            longest = name.len;
        }
    }
    return found;
}

pub fn fuzzers(b: *std.Build, step: *std.Build.Step, only: ?[]const u8, held: Held) void {
    var o = Objects{ .b = b, .held = held };
    var names = std.ArrayList([]const u8).empty;
    var found = only == null;
    for (sources.cFiles(b, "tests/fuzz")) |file| {
        const m = fuzzed(b, file) orelse continue;
        names.append(b.allocator, m.name) catch @panic("OOM");
        if (only) |name| if (!std.mem.eql(u8, m.name, name)) continue;
        found = true;
        const sees = std.mem.concat(b.allocator, []const u8, &.{ &.{m.name}, m.sees }) catch @panic("OOM");
        const result = o.program(&.{b.fmt("tests/fuzz/{s}", .{file})}, sees, &.{"-fsanitize=fuzzer"});
        const install = b.addInstallFile(result, b.fmt("fuzz/{s}", .{std.fs.path.stem(file)}));
        step.dependOn(&install.step);
    }
    if (!found) step.dependOn(&b.addFail(nearest.message(b.allocator, only.?, names.items, "modules with a file in tests/fuzz")).step);
}
