/*
 * quorum.c
 *	  replp2p.synchronous_nodes: which other members a commit waits for.
 *
 * The value is a number, "majority", "all", or a list of names. This file does not check whether
 * these members exist: the setting applies to all nodes of a server, and may be set before the
 * members have joined.
 */
#include "postgres.h"

#include <limits.h>

#include "support/quorum.h"

#define BLANKS " \t\r\n"

bool
rp_list_next(const char **at, char name[NAMEDATALEN])
{
	size_t length;

	if (**at == '\0')
		return false;
	*at += strspn(*at, BLANKS);
	length = strcspn(*at, ",");
	strlcpy(name, *at, Min(length + 1, NAMEDATALEN));
	*at += length;
	if (**at == ',')
		(*at)++;
	for (length = strlen(name); length > 0 && strchr(BLANKS, name[length - 1]) != NULL; length--)
		name[length - 1] = '\0';
	return true;
}

bool
rp_list_has(const char *list, const char *wanted)
{
	char name[NAMEDATALEN];

	while (rp_list_next(&list, name))
	{
		if (strcmp(name, wanted) == 0)
			return true;
	}
	return false;
}

const char *
rp_quorum_parse(const char *value, RpQuorum *quorum)
{
	const char *at = value;
	char name[NAMEDATALEN];
	int n = 0;
	char *end;
	long number;

	*quorum = (RpQuorum) {RP_QUORUM_NAMES};
	while (rp_list_next(&at, name))
	{
		if (name[0] == '\0')
			return "A name in the list is empty.";
		if (strcmp(name, "all") == 0)
			quorum->kind = RP_QUORUM_ALL;
		else if (strcmp(name, "majority") == 0)
			quorum->kind = RP_QUORUM_MAJORITY;
		else if ((number = strtol(name, &end, 10)) <= 0 && *end == '\0')
			return "The number of nodes must be 1 or more. To let no commit wait, remove replp2p "
				   "from synchronous_standby_names.";
		else if (*end == '\0')
		{
			quorum->kind = RP_QUORUM_NUMBER;
			quorum->number = (int) Min(number, INT_MAX);
		}
		n++;
	}
	if (n == 0 || value[strlen(value) - 1] == ',')
		return "It must be a number, \"majority\", \"all\", or a list of names of nodes.";
	if (n > 1 && quorum->kind != RP_QUORUM_NAMES)
		return "A number, \"majority\" and \"all\" cannot be part of a list.";
	return NULL;
}
