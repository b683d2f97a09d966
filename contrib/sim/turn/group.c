/*
 * group.c
 *	  A group whose nodes change the schema in turns. src/core/p2p_turn.c makes the decisions.
 *
 * Each node has a change log. The others apply it in causal order, from any node that has flushed
 * it. Any event can be put off for ever, which covers lost messages and every partition. A crash
 * loses the open transaction, and all that was applied or committed since the last flush.
 *
 * No two commands commute. So in every state:
 *
 *	  - a member runs a command only after all commands that its author had run, and after no other;
 *	  - no node begins a command while it knows of the open turn of another member;
 *	  - unless a turn was forced, no member ever has to stop at a command for that reason;
 *	  - the tie-breaker is a voter.
 *
 * Rows, the leader, and commands that fail are left out. A failure only puts an event off.
 */
#include <string.h>

#include "group.h"

#define BIT(i) ((uint8_t) (1U << (i)))
/* The work must end within this many rounds after the last fault. */
#define MAX_ROUNDS 100
/* Entries of a log that are kept free for the checks at the end. */
#define SPARE_RECORDS (RECORDS / 2)

/* When the transactions of the checks at the end begin to wait. */
#define FIRST 1

_Static_assert(NODES *RECORDS <= UINT8_MAX, "a byte names a command");

const char *const event_names[EVENTS] = {"hears",     "hears late",    "applies",    "suspects",
										 "evicts",    "freezes",       "waits",      "gives up",
										 "enters",    "forces",        "commits",    "aborts",
										 "rests",     "ends its turn", "flushes",    "crashes",
										 "retires",   "admits",        "has joined", "sets its dsn",
										 "is updated"};

static P2pOrigin
origin_of(int i)
{
	return (P2pOrigin) {{{(uint8_t) (i + 1)}}, 1};
}

static P2pTurnNumber
number_of(const Record *record)
{
	P2pTurnNumber number;

	memset(&number, 0, sizeof(number));
	number.rank = record->rank;
	number.forcer.bytes[0] = record->forcer;
	number.count = record->count;
	return number;
}

static void
end_note(P2pTurnLog *turn_log, const Record *record)
{
	P2pTurnEnd end = {.number = number_of(record), .tie_breaker = origin_of(record->subject)};

	for (int i = 0; i < NODES; i++)
	{
		if (record->voters & BIT(i))
			end.voters[end.nvoters++] = origin_of(i);
	}
	p2p_turn_note_end(turn_log, &end);
}

/* Let a node apply or commit the next record of origin o. */
static void
record_run(Group *g, int i, int o)
{
	Database *db = &g->nodes[i].db;
	const Record *record = &g->nodes[o].log[db->applied[o]++];
	P2pTurnNumber number = number_of(record);
	P2pOrigin author = origin_of(o);

	switch ((RecordKind) record->kind)
	{
		case COMMAND:
			if (record->previous != db->last_command && (g->evicted & BIT(i)) == 0)
				g->wrong = "a command runs on another schema than at its author";
			db->last_command = (uint8_t) (o * RECORDS + db->applied[o]);
			p2p_turn_note_command(&db->turn_log, &number, &author);
			break;
		case END:
			end_note(&db->turn_log, record);
			break;
		case ADMISSION:
			db->known |= BIT(record->subject);
			break;
		case DSN:
			db->spokes ^= BIT(o);
			break;
		case FREEZE:
			db->frozen[o] |= BIT(record->subject);
			db->gone |= BIT(record->subject);
			break;
	}
}

static void
facts_read(const Group *g, int i, P2pTurnFacts *facts)
{
	const Node *node = &g->nodes[i];

	facts->self = origin_of(i);
	facts->turn_log = node->db.turn_log;
	facts->nmembers = 0;
	facts->evictions_are_final = true;
	for (int m = 0; m < NODES; m++)
	{
		bool is_gone = (node->db.gone & BIT(m)) != 0;

		if ((node->db.known & BIT(m)) == 0)
			continue;
		facts->members[facts->nmembers++] =
			(P2pTurnMember) {origin_of(m), is_gone, (node->suspects & BIT(m)) == 0,
							 g->nodes[m].has_joined,
							 node->release != OLD && (node->db.spokes & BIT(m)) != 0};
		facts->evictions_are_final &= is_gone || node->db.frozen[m] == node->db.gone;
	}
	facts->all_are_updated = node->release == ALL_UPDATED;
	facts->waits_since = node->waits_since;
	facts->is_busy = node->is_busy;
	facts->is_idle = node->is_idle;
	facts->retires = node->retires;
}

/* Return whether a node exists, and does not know that it is evicted. */
static bool
is_working(const Group *g, int i)
{
	return g->nodes[i].exists && (g->nodes[i].db.gone & BIT(i)) == 0;
}

void
node_step(Group *g, int i)
{
	Node *node = &g->nodes[i];
	P2pTurnFacts facts;
	P2pTurnMessage message;

	if (!is_working(g, i))
		return;
	facts_read(g, i, &facts);
	p2p_turn_step(&node->turn, &facts);
	if (node->turn.is_dirty)
		node->disk = node->turn.record;
	node->turn.is_dirty = false;
	p2p_turn_message(&node->turn, &facts, &message);
	if (memcmp(&message, &node->messages[0], sizeof(message)) == 0)
		return;
	memmove(&node->messages[1], &node->messages[0], (MESSAGES - 1) * sizeof(message));
	memcpy(&node->messages[0], &message, sizeof(message));
}

static bool
node_flush(Node *node)
{
	bool is_needed = memcmp(node->flushed.applied, node->db.applied, NODES) != 0;

	node->flushed = node->db;
	return is_needed;
}

void
group_init(Group *g, int n)
{
	memset(g, 0, sizeof(*g));
	for (int i = 0; i < n; i++)
	{
		Node *node = &g->nodes[i];

		node->exists = node->has_joined = node->is_idle = true;
		node->db.known = (uint8_t) (BIT(n) - 1);
		end_note(&node->db.turn_log, &(Record) {.voters = node->db.known});
		node_flush(node);
	}
	for (int i = 0; i < n; i++)
		node_step(g, i);
}

/* Let node i commit a record. Changes of the members are flushed at once. */
static bool
record_write(Group *g, int i, Record record)
{
	Node *node = &g->nodes[i];

	if (node->db.applied[i] == RECORDS)
		return false;
	memcpy(record.deps, node->db.applied, NODES);
	if (record.kind == COMMAND || record.kind == END)
	{
		record.rank = (uint8_t) node->turn.number.rank;
		record.forcer = node->turn.number.forcer.bytes[0];
		record.count = (uint8_t) node->turn.number.count;
	}
	node->log[node->db.applied[i]] = record;
	record_run(g, i, i);
	return record.kind == COMMAND || record.kind == END || node_flush(node);
}

static bool
turn_end(Group *g, int i, const P2pTurnFacts *facts)
{
	const P2pTurn *turn = &g->nodes[i].turn;
	Record record = {.kind = END};
	P2pTurnEnd end;

	if (turn->phase != P2P_TURN_ENDING ||
		p2p_turn_compare(&facts->turn_log.end.number, &turn->number) >= 0)
		return false;
	p2p_turn_end(turn, facts, &end);
	record.subject = (uint8_t) (end.tie_breaker.id.bytes[0] - 1);
	for (uint32_t v = 0; v < end.nvoters; v++)
		record.voters |= BIT(end.voters[v].id.bytes[0] - 1);
	if ((record.voters & BIT(record.subject)) == 0)
		g->wrong = "the tie-breaker is no voter";
	return record_write(g, i, record);
}

/* Return the next record of origin o that node i can get and apply, or NULL. */
static const Record *
record_next(const Group *g, int i, int o, uint8_t closed)
{
	const Node *node = &g->nodes[i];
	const Record *record = &g->nodes[o].log[node->db.applied[o]];
	bool is_offered = false;

	for (int peer = 0; peer < NODES; peer++)
		is_offered |=
			(closed & BIT(peer)) == 0 && g->nodes[peer].flushed.applied[o] > node->db.applied[o];
	for (int d = 0; d < NODES && is_offered; d++)
		is_offered = record->deps[d] <= node->db.applied[d];
	return is_offered ? record : NULL;
}

/* Return whether the author of a command had applied all commands that node i has. */
static bool
has_seen_all(const Group *g, int i, const Record *command)
{
	for (int o = 0; o < NODES; o++)
	{
		for (int seq = command->deps[o]; seq < g->nodes[i].db.applied[o]; seq++)
		{
			if (g->nodes[o].log[seq].kind == COMMAND)
				return false;
		}
	}
	return true;
}

static bool
record_apply(Group *g, int i, int o, uint8_t closed)
{
	Node *node = &g->nodes[i];
	const Record *record = record_next(g, i, o, closed);
	bool is_member = (g->evicted & BIT(i)) == 0;

	/* apply takes the same lock as a schema transaction of a client */
	if (record == NULL || (record->kind == COMMAND && node->is_busy))
		return false;
	if (record->kind == COMMAND && !has_seen_all(g, i, record))
	{
		if (g->forces == 0 && is_member)
			g->wrong = "two nodes have changed the schema concurrently";
		return g->wrong != NULL;
	}
	record_run(g, i, o);
	return true;
}

static bool
node_crash(Group *g, int i)
{
	Node *node = &g->nodes[i];

	while (node->db.applied[i] > node->flushed.applied[i])
		node->log[--node->db.applied[i]] = (Record) {0};
	node->db = node->flushed;
	memset(&node->turn, 0, sizeof(node->turn));
	node->turn.record = node->disk;
	node->waits_since = 0;
	node->entered_after = 0;
	node->is_busy = false;
	node->is_idle = true;
	return true;
}

/* Let node i admit a new one, which copies it. */
static bool
node_admit(Group *g, int i)
{
	for (int j = 0; j < NODES; j++)
	{
		Node *joiner = &g->nodes[j];

		if (joiner->exists)
			continue;
		if (!record_write(g, i, (Record) {.kind = ADMISSION, .subject = (uint8_t) j}))
			return false;
		g->sponsors |= BIT(i);
		joiner->exists = joiner->is_idle = true;
		joiner->release = g->nodes[i].release == OLD ? OLD : UPDATED;
		joiner->db = g->nodes[i].db;
		node_flush(joiner);
		node_step(g, j);
		return true;
	}
	return false;
}

/* Return whether an eviction is lost, because no remaining member has it. A user repeats it. */
static bool
eviction_is_lost(const Group *g, int evicted)
{
	bool is_lost = (g->evicted & BIT(evicted)) != 0;

	for (int m = 0; m < NODES; m++)
		is_lost &= (g->evicted & BIT(m)) || !(g->nodes[m].db.gone & BIT(evicted));
	return is_lost;
}

/* Return whether the last command of node i is from another member, whose turn has not ended. */
static bool
is_in_other_turn(const Group *g, int i)
{
	const Database *db = &g->nodes[i].db;
	int author = (db->last_command - 1) / RECORDS;
	bool is_open = db->last_command != 0 && author != i && (db->gone & BIT(author)) == 0;

	for (int seq = db->last_command - author * RECORDS; is_open && seq < db->applied[author]; seq++)
		is_open = g->nodes[author].log[seq].kind != END;
	/* a forced turn overtakes an open one */
	return is_open && g->nodes[author].log[(db->last_command - 1) % RECORDS].rank >=
						  g->nodes[i].turn.number.rank;
}

static bool
transaction_enter(Node *node, const P2pTurnFacts *facts)
{
	if (node->waits_since == 0 || node->is_busy || !p2p_turn_may_enter(&node->turn, facts))
		return false;
	node->waits_since = 0;
	node->entered_after = node->db.last_command;
	node->is_busy = true;
	node->is_idle = false;
	return true;
}

static bool
transaction_end(Group *g, int i, bool commits)
{
	Node *node = &g->nodes[i];

	if (!node->is_busy)
		return false;
	if (commits)
		g->commands +=
			record_write(g, i, (Record) {.kind = COMMAND, .previous = node->entered_after});
	node->is_busy = false;
	node->entered_after = 0;
	return true;
}

static bool
flag_set(bool *flag)
{
	return !*flag && (*flag = true);
}

static bool
node_update(Group *g, int i)
{
	Node *node = &g->nodes[i];
	bool is_possible = node->release != ALL_UPDATED;

	for (int m = 0; m < NODES && node->release == UPDATED; m++)
		is_possible &= g->nodes[m].release != OLD;
	node->release = (uint8_t) (node->release - is_possible);
	return is_possible;
}

/* An event that concerns two nodes. */
static bool
pair_happen(Group *g, Event event, int i, int other)
{
	Node *node = &g->nodes[i];
	P2pOrigin origin = origin_of(other);
	P2pTurnFacts facts;
	Record freeze = {.kind = FREEZE, .subject = (uint8_t) other};
	bool is_member = (g->evicted & BIT(i)) == 0;

	if (other == i || (node->db.known & BIT(other)) == 0)
		return false;
	switch (event)
	{
		case HEAR:
		case HEAR_LATE:
			facts_read(g, i, &facts);
			p2p_turn_hear(&node->turn, &facts, &origin,
						  &g->nodes[other].messages[event == HEAR ? 0 : MESSAGES - 1]);
			return true;
		case APPLY:
			return record_apply(g, i, other, node->db.gone);
		case SUSPECT:
			node->suspects ^= BIT(other);
			return true;
		case EVICT: /* users evict neither in a circle, nor a sponsor */
			if (!is_member || ((g->evicted | g->sponsors) & BIT(other)) != 0)
				return false;
			g->evicted |= BIT(other);
			return record_write(g, i, freeze);
		default:
			return is_member && (node->db.frozen[i] & BIT(other)) == 0 &&
				   ((node->db.gone & BIT(other)) != 0 || eviction_is_lost(g, other)) &&
				   record_write(g, i, freeze);
	}
}

/* An event of one node. */
static bool
own_happen(Group *g, Event event, int i)
{
	Node *node = &g->nodes[i];
	P2pTurnFacts facts;

	facts_read(g, i, &facts);
	switch (event)
	{
		case WAIT:
			return node->waits_since == 0 && node->has_joined && g->clock < UINT8_MAX &&
				   (node->waits_since = ++g->clock) != 0;
		case GIVE_UP:
			return node->waits_since != 0 && (node->waits_since = 0) == 0;
		case FORCE:
			if (node->waits_since == 0 || node->is_busy)
				return false;
			g->forces = g->forces == 0 ? 1 : 2;
			p2p_turn_force(&node->turn, &facts);
			return transaction_enter(node, &facts);
		case ENTER:
			if (!transaction_enter(node, &facts))
				return false;
			if (g->forces < 2 && is_in_other_turn(g, i))
				g->wrong = "a node changes the schema before the end of another node's turn";
			return true;
		case COMMIT:
		case ABORT:
			return transaction_end(g, i, event == COMMIT);
		case REST:
			return !node->is_busy && flag_set(&node->is_idle);
		case END_TURN:
			return turn_end(g, i, &facts);
		case FLUSH:
			return node_flush(node);
		case CRASH:
			return node_crash(g, i);
		case RETIRE:
			node->retires = !node->retires;
			return true;
		case ADMIT:
			return (g->evicted & BIT(i)) == 0 && node->has_joined && node_admit(g, i);
		case SET_DSN:
			return record_write(g, i, (Record) {.kind = DSN});
		case UPDATE:
			return node_update(g, i);
		default:
			return flag_set(&node->has_joined);
	}
}

bool
group_happen(Group *g, Event event, int i, int other)
{
	bool adds_work = event == WAIT || event == RETIRE || event == SET_DSN;

	if (!is_working(g, i) || (adds_work && g->nodes[i].db.applied[i] >= RECORDS - SPARE_RECORDS))
		return false;
	return event < FIRST_OWN_EVENT ? pair_happen(g, event, i, other) : own_happen(g, event, i);
}

/*
 * The checks at the end.
 */

static bool
is_up(const Group *g, int i, uint8_t down)
{
	return g->nodes[i].exists && ((g->evicted | down) & BIT(i)) == 0;
}

static bool
any_waits_first(const Group *g)
{
	bool found = false;

	for (int i = 0; i < NODES; i++)
		found |= is_up(g, i, 0) && g->nodes[i].waits_since == FIRST;
	return found;
}

/* Let node i do all that it can with the nodes that are up. */
static void
node_work(Group *g, int i, uint8_t down)
{
	static const Event own[] = {FINISH_JOIN, ENTER, COMMIT, REST, END_TURN, FLUSH};

	g->nodes[i].suspects = down | g->evicted;
	for (int other = 0; other < NODES; other++)
	{
		while (g->wrong == NULL && other != i &&
			   record_apply(g, i, other, g->nodes[i].db.gone | down))
			;
		(void) group_happen(g, CLOSE, i, other);
		if (is_up(g, other, down))
			(void) group_happen(g, HEAR, i, other);
	}
	node_step(g, i);
	for (size_t e = 0; e < sizeof(own) / sizeof(own[0]); e++)
	{
		if (!group_happen(g, own[e], i, i))
			continue;
		/* a long migration must let the earlier transactions of other nodes go first */
		if (own[e] == COMMIT && any_waits_first(g))
			g->nodes[i].waits_since = FIRST + 1;
		node_step(g, i);
	}
}

/* Let the nodes that are up work until nothing changes any more. */
static void
group_work(Group *g, uint8_t down)
{
	for (int round = 0; round < MAX_ROUNDS && g->wrong == NULL; round++)
	{
		Group before = *g;

		for (int i = 0; i < NODES; i++)
		{
			if (is_up(g, i, down))
				node_work(g, i, down);
		}
		if (memcmp(&before, g, sizeof(before)) == 0)
			return;
	}
	if (g->wrong == NULL)
		g->wrong = "the nodes never come to rest";
}

/* Return whether all members have applied all records of all members. */
static bool
group_is_equal(const Group *g)
{
	bool is_equal = true;

	for (int i = 0; i < NODES; i++)
	{
		for (int j = 0; j < NODES; j++)
			is_equal &= !is_up(g, i, 0) || !is_up(g, j, 0) ||
						memcmp(g->nodes[i].db.applied, g->nodes[j].db.applied, NODES) == 0;
	}
	return is_equal;
}

/* In a copy of the group, let all nodes that are up want the turn. Return the fault, or NULL. */
static const char *
all_change(Group g, uint8_t down, const char *fault)
{
	bool waits = false;

	for (int i = 0; i < NODES; i++)
	{
		if (is_up(&g, i, down))
			g.nodes[i].waits_since = FIRST;
	}
	group_work(&g, down);
	for (int i = 0; i < NODES; i++)
		waits |=
			g.nodes[i].waits_since != 0 || (is_up(&g, i, 0) && g.nodes[i].db.applied[i] == RECORDS);
	return g.wrong == NULL && waits ? fault : g.wrong;
}

/* In a copy of the group, stop one node. One of two voters must stop cleanly. */
static const char *
others_change(Group g, int i, int voters)
{
	g.nodes[i].retires = voters == 2;
	group_work(&g, 0);
	return all_change(g, BIT(i), "the schema cannot be changed while one node is down");
}

/*
 * In a copy of the group, let a spoke work until it has heard the others, and then switch it off.
 * Meanwhile a node joins. The spoke has run no command, so the others must not have to wait for it.
 */
static const char *
spoke_leaves_during_join(Group g, int spoke, int hub)
{
	if (!group_happen(&g, ADMIT, hub, hub))
		return NULL;
	for (int i = 0; i < NODES; i++)
		g.nodes[i].has_joined = g.nodes[i].exists;
	node_work(&g, spoke, 0);
	for (int i = 0; i < NODES; i++)
	{
		if (is_up(&g, i, 0) && group_happen(&g, HEAR, i, spoke))
			node_step(&g, i);
	}
	return all_change(g, BIT(spoke), "a spoke without a command has taken the turn with it");
}

/* Update all nodes. Return the fault if the group then depends on a node that it can spare. */
static const char *
spares_check(Group *g)
{
	const char *wrong;
	uint8_t members = 0;
	uint8_t spokes = 0;
	int voters = 0;
	int hub = -1;

	for (int i = 0; i < NODES; i++)
	{
		g->nodes[i].release = ALL_UPDATED;
		members |= is_up(g, i, 0) ? BIT(i) : 0;
		spokes |= is_up(g, i, 0) ? g->nodes[i].db.spokes & BIT(i) : 0;
	}
	/* without a hub, the spokes vote */
	spokes = spokes == members ? 0 : spokes;
	for (int i = 0; i < NODES; i++)
	{
		if ((members & ~spokes & BIT(i)) == 0)
			continue;
		voters++;
		hub = i;
	}
	group_work(g, 0);
	wrong = all_change(*g, spokes, "the schema cannot be changed while the spokes are off");
	for (int i = 0; i < NODES && wrong == NULL; i++)
	{
		if (spokes & BIT(i))
			wrong = spoke_leaves_during_join(*g, i, hub);
		else if ((members & BIT(i)) != 0 && voters > 1)
			wrong = others_change(*g, i, voters);
	}
	return wrong;
}

void
group_check_end(Group *g)
{
	for (int i = 0; i < NODES; i++)
	{
		g->nodes[i].waits_since = g->nodes[i].waits_since != 0 && is_up(g, i, 0) ? FIRST : 0;
		g->nodes[i].retires = false;
	}
	group_work(g, 0);
	if (g->wrong == NULL && !group_is_equal(g))
	{
		/* after force, nodes may have stopped at a command */
		g->wrong = g->forces > 0 ? NULL : "a record of a member is never applied";
		return;
	}
	if (g->wrong == NULL)
		g->wrong = any_waits_first(g) ? "a transaction waits for ever"
									  : all_change(*g, 0, "a node never gets the turn");
	if (g->wrong == NULL)
		g->wrong = spares_check(g);
}
