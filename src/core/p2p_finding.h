/*
 * p2p_finding.h
 *	  Findings: the problems that a member has detected on itself and reports to other members.
 *
 * A finding is a code with names and numbers. It has no text, because a hostile member could use a
 * text to trick an administrator into running a command. The node that shows a finding writes the
 * text and the hint (pg/health/kinds.c).
 */
#ifndef P2P_FINDING_H
#define P2P_FINDING_H

#include "p2p_buf.h"

/* How serious a finding is. ONLY APPEND. */
typedef enum P2pSeverity
{
	P2P_SEVERITY_UNKNOWN = 1, /* the node cannot tell whether something is wrong */
	P2P_SEVERITY_WARNING = 2, /* the node works, but something is wrong */
	P2P_SEVERITY_CRITICAL = 3 /* changes are lost, stuck or not captured until somebody acts */
} P2pSeverity;

/*
 * The kind of problem that a finding reports. ONLY APPEND.
 *
 * pg/health/kinds.c has the message for each code. The comments here say what the fields of the
 * P2pFinding contain: a and b are names[0] and names[1], and 1 and 2 are numbers[0] and numbers[1].
 */
typedef enum P2pFindingCode
{
	P2P_FOUND_STARTING = 1,
	P2P_FOUND_START_FAILS = 2,
	P2P_FOUND_NOT_ACTIVE = 3, /* a: status */
	P2P_FOUND_JOIN_FAILS = 4,
	P2P_FOUND_EVICTED = 5,
	P2P_FOUND_NO_LAUNCHER = 6,
	P2P_FOUND_NO_WORKER = 7,     /* a: worker */
	P2P_FOUND_WORKER_FAILED = 8, /* a: worker; 1: restarts */
	P2P_FOUND_SLOT_INVALID = 9,  /* a: slot, b: setting */
	P2P_FOUND_SLOT_MISSING = 10, /* a: slot */
	P2P_FOUND_SLOT_NOT_YET = 11,
	P2P_FOUND_WAL_KEPT = 12,     /* 1: MB of WAL not captured yet */
	P2P_FOUND_CAPTURE_LATE = 13, /* 1: microseconds that a commit has waited for capture */
	P2P_FOUND_LOG_DAMAGED = 14,
	P2P_FOUND_RESTORED = 15,
	/* a: member; 1: our last seq according to the member, 2: our actual last seq */
	P2P_FOUND_TOLD_MORE = 16,
	P2P_FOUND_NO_CONTACT = 17,  /* a: member */
	P2P_FOUND_NEVER_HEARD = 18, /* a: member */
	P2P_FOUND_FAULT = 19,       /* a: member */
	/* a: member; 1: its protocol versions, 2: ours, each as oldest * 256 + newest */
	P2P_FOUND_PEER_TOO_OLD = 20,
	P2P_FOUND_TOO_OLD = 21,        /* as for PEER_TOO_OLD */
	P2P_FOUND_NOT_UPDATED = 22,    /* a: release of the extension, b: of the library */
	P2P_FOUND_NOT_RESTARTED = 23,  /* as for NOT_UPDATED */
	P2P_FOUND_FEW_ORIGINS = 24,    /* 1: value of the setting, 2: members */
	P2P_FOUND_EVICTION_WAITS = 25, /* a: members that have not confirmed the eviction */
	P2P_FOUND_EVICTION_APPLIES = 26,
	P2P_FOUND_SAME_NAME = 27,           /* a: name */
	P2P_FOUND_APPLY_PAUSED = 28,        /* a: origin */
	P2P_FOUND_APPLY_FAILS = 29,         /* a: origin */
	P2P_FOUND_APPLY_FAILS_EVICTED = 30, /* a: origin */
	P2P_FOUND_APPLY_HELD = 31,          /* a: origin; 1: microseconds ahead */
	P2P_FOUND_APPLY_BLOCKED = 32,       /* a: origin; 1: microseconds */
	P2P_FOUND_BLOCKED_BY_IDLE = 33,     /* a: origin; 1: microseconds, 2: PID */
	P2P_FOUND_BLOCKED_BY_ACTIVE = 34,   /* as for BLOCKED_BY_IDLE */
	P2P_FOUND_BLOCKED_BY_PREPARED = 35, /* a: origin; 1: microseconds */
	P2P_FOUND_SLOW_CHANGE = 36,         /* a: origin, b: table; 1: microseconds */
	P2P_FOUND_LAG = 37,                 /* a: origin; 1: microseconds, 2: transactions */
	P2P_FOUND_OWN_CLOCK = 38,           /* 1: microseconds off group time */
	P2P_FOUND_CLOCK = 39,               /* a: member; 1: microseconds off group time */
	P2P_FOUND_LOG_SIZE = 40,            /* 1: MB, 2: limit */
	P2P_FOUND_LOG_SIZE_HELD = 41,       /* a: member; 1: MB, 2: limit */
	P2P_FOUND_TABLES = 42,              /* a: hash of the table names; 1: tables */
	P2P_FOUND_UNREPLICATED = 43,        /* 1: changes */
	P2P_FOUND_SCHEMA_FAILS = 44,        /* 1: indexes and views */
	P2P_FOUND_NOT_VALID = 45,           /* a: hash of the constraint names; 1: constraints */
	P2P_FOUND_SEQUENCES_COLLIDE = 46,   /* a: hash of the sequence names; 1: sequences */
	P2P_FOUND_SEQUENCES_END = 47,       /* as for SEQUENCES_COLLIDE */
	P2P_FOUND_DRILL = 48,
	P2P_FOUND_DISPLACED = 49,   /* a: hash of the table names; 1: rows */
	P2P_FOUND_CONFLICTS = 50,   /* 1: conflicts within the last hour, 2: limit */
	P2P_FOUND_SKIPPED = 51,     /* 1: changes */
	P2P_FOUND_ORPHANS = 52,     /* a: hash of the constraint names; 1: constraints */
	P2P_FOUND_NOT_CHECKED = 53, /* a: check */
	P2P_FOUND_NO_REPORT = 54,   /* 1: microseconds */
	P2P_FOUND_GOSSIP_LATE = 55, /* 1: microseconds */
	P2P_FOUND_MORE = 56,        /* 1: findings that do not fit into a report */
	P2P_FOUND_CAPTURE_STARTS = 57,
	P2P_FOUND_OTHER = 58, /* a: check; only the member itself has the text */
	P2P_FOUND_NO_KEY = 60,
	P2P_FOUND_IS_CLONE = 61,
	P2P_FOUND_MAY_BE_CLONE = 62,
	P2P_FOUND_RUNS_TWICE = 63, /* a: member */
	P2P_FOUND_DISK_FILLS = 64, /* a: member; 1: microseconds until the disk is full, 2: MB kept */
	P2P_FOUND_TRIGGER_FAILS = 65, /* a: trigger, b: table; 1: rows */
	P2P_FOUND_SLOW_COMMAND = 66,  /* 1: microseconds, 2: PID */
	P2P_FOUND_LONG_COMMAND = 67, /* a: author; 1: microseconds, 2: its position in schema_changes */
	P2P_FOUND_SCHEMA_LOCKED = 68, /* a: role; 1: microseconds, 2: PID */
	P2P_FOUND_MINORITY = 69,      /* 1: members with contact, 2: all members */
	P2P_FOUND_DIFFERENCES = 70,   /* 1: keys */
	P2P_FOUND_NO_LINK = 71,       /* a: member */
	P2P_FOUND_COMMITS_WAIT = 72,  /* 1: microseconds */
	P2P_FOUND_COMMITS_UNSEEN = 73,
	P2P_FOUND_FEW_TO_AWAIT = 74, /* 1: nodes that commits wait for, 2: other members */
	P2P_FOUND_COMMITS_ALONE = 75,
	P2P_FOUND_ASIDE = 76, /* a: hash of the tables; 1: tables */
	P2P_FOUND_NO_LOG = 77,
	P2P_FOUND_EVICTION_GOES_ON = 78,
	P2P_FOUND_DROPPED = 79, /* a: the evicted member */
	P2P_FOUND_REJOINS = 80,
	P2P_FOUND_MAINTENANCE = 95,
	P2P_FOUND_PROMOTED = 96,
	P2P_FOUND_UNSENT = 97,       /* 1: entries of the conflict history */
	P2P_FOUND_SETTING_LOW = 81,  /* a: setting; 1: its value, 2: the required value */
	P2P_FOUND_SLOT_LIMIT = 82,   /* a: setting, b: its unit; 1: its value, 2: recommended value */
	P2P_FOUND_UNVERIFIED = 84,   /* a: hash of the tables; 1: tables */
	P2P_FOUND_ENVIRONMENT = 120, /* a: member, b: the first part that differs; 1: parts */
	P2P_FOUND_PROFILE = 119,     /* as for ENVIRONMENT */
	P2P_FOUND_TURN_LOST = 121,   /* a: the member that has the turn */
	P2P_FOUND_COMMAND_SKIPPED = 122,
	P2P_FOUND_TABLES_CLOSED = 123, /* a: closing node; 1: microseconds, 2: tables */
	P2P_FOUND_SCHEMA_DIFFERS = 85, /* a: member, b: the first object; 1: objects */
	P2P_FOUND_CRON_JOBS = 100,     /* only nodes of 0.2.0 report it */
	P2P_FOUND_DUMP_SETTINGS = 101, /* a: hash of the tables; 1: tables */
	P2P_FOUND_NO_LEADER = 102,
	P2P_FOUND_OPEN_COMMITS = 103,
	P2P_FOUND_VOID_COMMITS = 104,
	P2P_FOUND_FEW_VOTERS = 105, /* 1: voters */
	P2P_FOUND_CANNOT_LEAD = 106,
	P2P_FOUND_REWIND_STUCK = 140,
	P2P_FOUND_SILENT_SERVER = 141,
	P2P_FOUND_FEW_CONNECTIONS =
		110, /* 1: connections of other members, 2: those for ordinary roles */
	P2P_FOUND_WRITES_DELAYED = 111, /* a: member; 1: its lag, 2: the delay, in microseconds */
	P2P_FOUND_NO_SUCCESSOR = 115,
	P2P_FOUND_HOLDER_UNREACHABLE = 116,   /* a: member */
	P2P_FOUND_SUBSCRIBED_TO_GROUP = 150,  /* a: subscription */
	P2P_FOUND_SUBSCRIBED_IN_CIRCLE = 151, /* a: subscription, b: member */
	P2P_FOUND_SUBSCRIBED_TWICE = 152,     /* a: subscription, b: member */
	P2P_FOUND_PUBLISHES_ALL = 153,
	P2P_FOUND_NOTIFICATIONS_DROPPED = 160,
	P2P_FOUND_PASSWORD_REFUSED = 161, /* a: member */
	P2P_FOUND_LINK_BREAKS = 170,      /* a: member; 1: breaks */
	P2P_FOUND_CAPTURE_STUCK = 175,
	P2P_FOUND_UNGUARDED_WRITES = 176,
	P2P_FOUND_ARCHIVE_LATE = 178,  /* a: WAL file */
	P2P_FOUND_KEY_TYPES = 221,     /* 1: tables */
	P2P_FOUND_MERGE_LIMITED = 220, /* 1: columns */

	/* feeds; a: the first partner; 1: partners */
	P2P_FOUND_FEED_STOPPED = 180,
	P2P_FOUND_FEED_STOPPED_THERE = 181,
	P2P_FOUND_FEED_NO_WORKER = 182,
	P2P_FOUND_FEED_FAILS = 183,
	P2P_FOUND_FEED_LATE = 184,
	P2P_FOUND_FEED_NOT_SENT = 185,  /* b: table */
	P2P_FOUND_FEED_COLUMNS = 186,   /* b: table and column */
	P2P_FOUND_FEED_ROWS_WAIT = 187, /* b: table; 2: keys of that partner */
	P2P_FOUND_NO_FEED_NODE = 190,   /* a: its name */
	P2P_FOUND_FEED_CLEAR_TEXT = 191,
	P2P_FOUND_FEED_NOT_RECEIVED = 192, /* b: table; 2: tables of that partner */
	P2P_FOUND_FEED_LARGE_ROW = 193,    /* b: table */
	P2P_FOUND_FEED_BROKEN = 194,       /* b: table */
	P2P_FOUND_FEEDS_UNDEFINED = 195,

	P2P_FOUND_LOST_ROWS = 237,           /* a: table; 1: entries of the conflict history */
	P2P_FOUND_DOUBLED_ROWS = 238,        /* a: table; 1: updates */
	P2P_FOUND_LOST_INSERTS = 239,        /* a: table; 1: entries of the conflict history */
	P2P_FOUND_LOST_INSERTS_PRUNED = 240, /* 1: entries that are kept */
	P2P_FOUND_LOCK_HELD_TWICE = 200,     /* a: member; b: key; 1: PID here; 2: PID there */

	/* lost work; for HIDDEN_*, a: table of the cause; 1: older rows, 2: id in lost_work */
	P2P_FOUND_LOST_WORK = 241,        /* a: table; 1: displaced rows */
	P2P_FOUND_HIDDEN_BY_VALUE = 242,  /* b: a unique column */
	P2P_FOUND_HIDDEN_BY_DELETE = 243, /* b: the node that has the parent in its history */
	P2P_FOUND_PARENTS_PRUNED = 244,   /* 1: entries that are kept */
} P2pFindingCode;

#define P2P_FINDING_NAMES 2
#define P2P_FINDING_NUMBERS 2
#define P2P_FINDING_NAME_SIZE 64

/*
 * A problem that a member has detected on itself. The meaning of the names and numbers depends on
 * the code (see P2pFindingCode).
 */
typedef struct P2pFinding
{
	uint16_t code;    /* P2pFindingCode, or a code of a later release */
	uint8_t severity; /* P2pSeverity, or a severity of a later release */
	/* when the problem began, in microseconds since 2000 by the member's clock; 0 = unknown */
	int64_t since;
	int64_t numbers[P2P_FINDING_NUMBERS];
	char names[P2P_FINDING_NAMES][P2P_FINDING_NAME_SIZE]; /* zero-terminated, otherwise any bytes */
} P2pFinding;

/* Maximum number of findings in a P2pReport. */
#define P2P_MAX_FINDINGS 16

/* The value of P2pReport.age_s if the member has not run its health checks yet. */
#define P2P_NOT_CHECKED UINT32_MAX

/* All findings that a member reports about itself. */
typedef struct P2pReport
{
	uint32_t age_s; /* seconds between the member's last check and this report */
	uint32_t n;
	P2pFinding findings[P2P_MAX_FINDINGS];
} P2pReport;

/*
 * Maximum sizes in bytes of an encoded finding and an encoded report. The format of a report is:
 *
 * u32 age_s, varint n, n * { u16 code, u8 severity, i64 since, 2 * i64 number, 2 * text name }
 */
#define P2P_FINDING_MAX_SIZE \
	(2 + 1 + 8 + 8 * P2P_FINDING_NUMBERS + P2P_FINDING_NAME_SIZE * P2P_FINDING_NAMES)
#define P2P_REPORT_MAX_SIZE (4 + 1 + P2P_MAX_FINDINGS * P2P_FINDING_MAX_SIZE)

void p2p_put_report(P2pWriter *w, const P2pReport *report);

/* Read a member's report of its findings. Sets r->bad if the report is malformed. */
void p2p_get_report(P2pReader *r, P2pReport *report);

/* Do two findings have the same code and names? Their numbers may differ. */
bool p2p_finding_same(const P2pFinding *a, const P2pFinding *b);

/* Return the finding of a report that has the same code and names, or NULL. */
const P2pFinding *p2p_report_find(const P2pReport *report, const P2pFinding *finding);

/* Return whether two reports have identical findings in the same order. age_s is ignored. */
bool p2p_report_equal(const P2pReport *a, const P2pReport *b);

#endif /* P2P_FINDING_H */
