//! The limit on the jobs of a build. Neither of Zig 0.16's own limits serves. At that of -j, the thread that hands out
//! steps runs one itself, and the other cores idle. That of --maxrss releases all waiting steps when the first one ends.
//! So zig.sh gives Zig many threads, and each step waits here for its slots.
//!
//! A job has two slots. A command, such as a test, takes both. Zig compiles a step's sources side by side, so such a
//! step takes a slot for each compiler that it may start: the second slot keeps a core busy while a step links.
const std = @import("std");
const Step = std.Build.Step;

const slots_per_job = 2;

const Claim = struct { slots: usize, make: Step.MakeFn };

var claims: std.AutoHashMapUnmanaged(*Step, Claim) = .empty; // unchanged once steps run
var mutex: std.Io.Mutex = .init;
var released: std.Io.Condition = .init;
var all_slots: usize = 0;
var free_slots: usize = 0;

/// Call it last, when all steps exist.
pub fn limit(b: *std.Build, jobs: usize) void {
    all_slots = slots_per_job * @max(jobs, 1);
    free_slots = all_slots;
    for (b.top_level_steps.values()) |top| addClaims(&top.step);
}

fn addClaims(step: *Step) void {
    if (claims.contains(step)) return;
    const slots = slotsOf(step);
    claims.put(step.owner.allocator, step, .{ .slots = slots, .make = step.makeFn }) catch @panic("OOM");
    if (slots > 0) step.makeFn = makeInTurn;
    for (step.dependencies.items) |below| addClaims(below);
    // Zig turns a module's inputs into dependencies only after build() has returned.
    const compile = step.cast(Step.Compile) orelse return;
    for (compile.root_module.link_objects.items) |object| switch (object) {
        .other_step => |other| addClaims(&other.step),
        .static_path => |path| addClaimsOfMaker(path),
        .c_source_file => |source| addClaimsOfMaker(source.file),
        else => {},
    };
}

fn addClaimsOfMaker(path: std.Build.LazyPath) void {
    if (path == .generated) addClaims(path.generated.file.step);
}

fn slotsOf(step: *Step) usize {
    if (step.id == .run) return slots_per_job;
    const compile = step.cast(Step.Compile) orelse return 0;
    var sources: usize = 0;
    for (compile.root_module.link_objects.items) |object| sources += @intFromBool(object == .c_source_file);
    return @min(@max(sources, 1), std.Thread.getCpuCount() catch 1, all_slots);
}

fn makeInTurn(step: *Step, options: Step.MakeOptions) anyerror!void {
    const io = step.owner.graph.io;
    const claim = claims.get(step).?;
    mutex.lockUncancelable(io);
    while (free_slots < claim.slots) released.waitUncancelable(io, &mutex);
    free_slots -= claim.slots;
    mutex.unlock(io);
    defer {
        mutex.lockUncancelable(io);
        free_slots += claim.slots;
        mutex.unlock(io);
        released.broadcast(io);
    }
    return claim.make(step, options);
}
