/*
 * finding_hints.c
 *	  The program's hints for the findings of health().
 *
 * A finding has a row here if its hint in pg/health/kinds.c says to call a function for which the
 * program has a command. Both must give the same advice, and the rules in the head of that file
 * apply here, too. hints.c replaces NODE by the node that the server's hint says to evict.
 */
#include "postgres_fe.h"

#include "finding_hints.h"
#include "p2p_finding.h"

#define IS_GONE \
	" is gone for good, first make sure that the other members do not reach it either: see " \
	"replp2p.stat_members there. Then run \"replp2p remove --evict --name NODE\"."
#define GONE "If it" IS_GONE
#define ONE_GONE "If one of them" IS_GONE
#define START "Start NODE, or repair the connection. "
#define MISSING START "The other members continue, and keep the changes that it lacks. " GONE
#define REJOIN \
	"If another server runs as this node, run \"replp2p uninstall\" here. Otherwise run " \
	"\"replp2p rejoin\". It sends the writes that only this node has, or keeps them in " \
	"replp2p.conflicts."

static const FindingHint hints[] = {
	[P2P_FOUND_STARTING] = {"Run the command again in a few seconds."},
	[P2P_FOUND_NOT_ACTIVE] = {"See \"replp2p status\". To wait for a join, run \"replp2p add\" or "
							  "\"replp2p rejoin\" again."},
	[P2P_FOUND_EVICTED] =
		{"See \"replp2p status\" on other nodes. If this node is not a member there, stop its "
		 "clients, save what only it has, and run \"replp2p rejoin --via MEMBER\". To use its "
		 "database alone, run \"replp2p remove --force\", and then \"replp2p uninstall\"."},
	[P2P_FOUND_MAINTENANCE] =
		{"To put it back into service, run \"replp2p maintenance off\" there."},
	[P2P_FOUND_PROMOTED] =
		{"If another server runs as this node, make this one its standby again, or run "
		 "\"replp2p uninstall\" here. Otherwise run \"replp2p rejoin\", with --peer-dsn if the "
		 "node's dsn does not lead here."},
	[P2P_FOUND_REJOINS] = {"It needs no command, because of replp2p.rejoin. If this stays, "
						   "\"replp2p health\" on this "
						   "node says why. To do it now, run \"replp2p rejoin\"."},

	[P2P_FOUND_SLOT_INVALID] = {REJOIN},
	[P2P_FOUND_SLOT_MISSING] = {REJOIN},
	[P2P_FOUND_RESTORED] = {REJOIN},
	[P2P_FOUND_NO_LOG] =
		{"If its folder is on a disk that is not mounted, mount it. If the folder "
		 "was moved or removed, stop the server, and restore it as it was. If that "
		 "is impossible: " REJOIN},
	[P2P_FOUND_NO_KEY] =
		{"Restore this file from a backup of the same data directory, and then call "
		 "replp2p.confirm_node(). If there is none, and another server runs as this node, run "
		 "\"replp2p uninstall\" here. Otherwise run \"replp2p rejoin\"."},
	[P2P_FOUND_IS_CLONE] =
		{"Stop this clone, or run \"replp2p uninstall\" in it. If this server is the right one, "
		 "stop the other one, and call replp2p.confirm_node() here."},
	[P2P_FOUND_MAY_BE_CLONE] =
		{"Make sure that no other server runs as this node. If the files were copied after a clean "
		 "shutdown, and the node has not run since, call replp2p.confirm_node() here. Otherwise "
		 "run "
		 "\"replp2p rejoin\"."},
	[P2P_FOUND_TOLD_MORE] =
		{"This node checks that as soon as it can. Run \"replp2p health\" again."},

	[P2P_FOUND_NO_CONTACT] = {MISSING, true},
	[P2P_FOUND_NEVER_HEARD] = {MISSING, true},
	[P2P_FOUND_EVICTION_WAITS] = {"Start those of these nodes that are down. The others confirm it "
								  "automatically. The change logs are kept until then. " ONE_GONE},
	[P2P_FOUND_DROPPED] =
		{"Call replp2p.stat_reset() when you have read this. The evicted node can "
		 "come back with its rows: run \"replp2p rejoin --via MEMBER\" there."},
	[P2P_FOUND_LOG_SIZE_HELD] = {"If NODE is down, start it, or repair the connection. " GONE
								 " If the disk has enough space, raise replp2p.max_log_size."},
	[P2P_FOUND_DISK_FILLS] = {START GONE},
	[P2P_FOUND_COMMITS_WAIT] = {"Start these nodes, or repair the connections. To wait for fewer "
								"nodes, change replp2p.synchronous_nodes and reload. " ONE_GONE},
	[P2P_FOUND_APPLY_BLOCKED] =
		{"The holder of the lock is not known yet. Run \"replp2p health\" again."},

	[P2P_FOUND_TABLES_CLOSED] = {"They open when that transaction has ended, and this node has "
								 "applied it. If NODE is down, start its server. " GONE},
	[P2P_FOUND_TURN_LOST] = {START GONE},
	[P2P_FOUND_COMMAND_SKIPPED] =
		{"Run \"replp2p verify\" there. Make the objects that it lists as on the other nodes, with "
		 "replp2p.replicate_ddl set to \"off\", and run it again."},
	[P2P_FOUND_DIFFERENCES] =
		{"See replp2p.stat_verify, and run \"replp2p verify\" for these tables. On the nodes with "
		 "wrong rows, run \"replp2p repair\", which needs a key; or refresh the materialized view. "
		 "If only a generated column differs, or whether a row is displaced, first give all nodes "
		 "the same versions, and make the table's functions immutable. This finding disappears "
		 "when "
		 "a later \"replp2p verify\" on this node finds them equal. Runs on other nodes do not "
		 "count."},
	[P2P_FOUND_UNVERIFIED] = {"Run \"replp2p verify\" for these tables on this node."},
	[P2P_FOUND_ASIDE] = {"Remove the cause why changes could not be applied. Then run "
						 "\"replp2p repair\" for each of them."},

	[P2P_FOUND_NOT_CHECKED] = {"Run \"replp2p health\" again. If this stays, see the server log."},
	[P2P_FOUND_OTHER] = {"Run \"replp2p health\" on the node that has found it."},
	[P2P_FOUND_MORE] = {"Run \"replp2p health\" there."},
};

const FindingHint *
finding_hint(long code)
{
	return code > 0 && code < (long) lengthof(hints) && hints[code].text != NULL ? &hints[code]
																				 : NULL;
}
