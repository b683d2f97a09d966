/*
 * obstacles.c
 *	  Why a node cannot lead, in words for users. vote.c finds the obstacles.
 */
#include "postgres.h"

#include "leader/obstacles.h"

const char *
rp_obstacle_text(P2pObstacle obstacle)
{
	static const char *const texts[] = {
		[P2P_CAN_LEAD] = "it can lead",
		[P2P_OBSTACLE_STATUS] = "it is joining or leaving",
		[P2P_OBSTACLE_READ_ONLY] = "it is read-only",
		[P2P_OBSTACLE_SETTING] =
			"its setting synchronous_standby_names does not require \"replp2p\"",
		[P2P_OBSTACLE_WORKER] = "its capture, sync or leader worker does not work",
		[P2P_OBSTACLE_APPLY] =
			"it does not apply all changes of the others, or its last takeover has failed",
		[P2P_OBSTACLE_MAINTENANCE] = "it is in maintenance",
		[P2P_OBSTACLE_RELAY] = "it is a relay",
		[P2P_OBSTACLE_PROCESSES] =
			"its setting max_worker_processes leaves no room for two more workers",
		[P2P_OBSTACLE_COMMITS] = "it has commits that the group has not chosen",
		[P2P_OBSTACLE_SHUTDOWN] = "its server is shutting down",
		[P2P_OBSTACLE_SILENT] = "its server does not answer new connections",
		[P2P_OBSTACLE_PRIORITY] = "its setting replp2p.leader_priority is 0",
		[P2P_OBSTACLE_SPOKE] = "it is a spoke",
	};

	return texts[obstacle];
}
