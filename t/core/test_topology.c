/*
 * test_topology.c
 *	  In each topology, the batches of every origin reach every member, also when members cannot be
 *	  reached; and they take the path that the topology promises.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "p2p_crypto.h"
#include "p2p_topology.h"

static P2pTopologyNode places[P2P_MAX_MEMBERS];

/* Make n members. Their ids are hashes, like those of real nodes. */
static void
make_places(uint32_t n)
{
	memset(places, 0, sizeof(places));
	for (uint32_t i = 0; i < n; i++)
	{
		uint8_t hash[P2P_HASH_SIZE];

		p2p_hash(&i, sizeof(i), NULL, 0, hash);
		memcpy(places[i].member.id.bytes, hash, P2P_ID_SIZE);
		places[i].member.epoch = 1;
		places[i].reachable = true;
		places[i].location = "";
	}
}

/* Return the member that self asks for the batches of origin. */
static uint32_t
source_of(P2pTopology topology, uint32_t n, uint32_t self, uint32_t origin)
{
	uint32_t relay;

	if (!p2p_topology_relay(topology, places, n, self, origin, &relay))
		return origin;
	assert_true(relay < n);
	assert_int_not_equal(relay, self);
	return relay;
}

/* Return how many steps it takes from origin to self. Fails if the path does not lead there. */
static uint32_t
path_length(P2pTopology topology, uint32_t n, uint32_t self, uint32_t origin)
{
	uint32_t length = 0;

	for (uint32_t at = self; at != origin; at = source_of(topology, n, at, origin))
	{
		assert_true(places[at].reachable);
		assert_true(++length <= n);
	}
	return length;
}

static void
test_topology_every_path_ends_at_the_origin(void **state)
{
	(void) state;
	for (uint32_t n = 1; n <= 30; n++)
	{
		for (uint32_t down = 0; down < n + 1 && down < 4; down++)
		{
			make_places(n);
			for (uint32_t i = 0; i < n; i++)
			{
				places[i].location = i % 3 == 0 ? "" : i % 3 == 1 ? "berlin" : "lisbon";
				places[i].is_hub = i % 5 == 1;
				places[i].reachable = down == 0 || i % 4 != down;
			}
			for (uint32_t origin = 0; origin < n; origin++)
			{
				for (uint32_t self = 0; self < n; self++)
				{
					if (!places[self].reachable || !places[origin].reachable)
						continue;
					(void) path_length(P2P_TOPOLOGY_RING, n, self, origin);
					(void) path_length(P2P_TOPOLOGY_HUB, n, self, origin);
					if (down == 0) /* its trees have members that are down; p2p_relay.h notices */
						(void) path_length(P2P_TOPOLOGY_MESH, n, self, origin);
				}
			}
		}
	}
}

/* Each member asks its two neighbours only, and no path is longer than half of the circle. */
static void
test_topology_ring(void **state)
{
	uint32_t n = 9;

	(void) state;
	make_places(n);
	for (uint32_t self = 0; self < n; self++)
	{
		bool asked[P2P_MAX_MEMBERS] = {false};
		uint32_t neighbours = 0;

		for (uint32_t origin = 0; origin < n; origin++)
		{
			if (origin == self)
				continue;
			asked[source_of(P2P_TOPOLOGY_RING, n, self, origin)] = true;
			assert_true(path_length(P2P_TOPOLOGY_RING, n, self, origin) <= n / 2);
		}
		for (uint32_t i = 0; i < n; i++)
			neighbours += asked[i];
		assert_int_equal(neighbours, 2);
	}
}

/*
 * Members ask hubs for everything, and another hub if one is down. Without a hub, they ask the
 * origin.
 */
static void
test_topology_hub(void **state)
{
	(void) state;
	make_places(6);
	places[0].is_hub = places[1].is_hub = true;
	for (uint32_t down = 0; down < 3; down++)
	{
		for (uint32_t self = 2; self < 6; self++)
		{
			uint32_t source = source_of(P2P_TOPOLOGY_HUB, 6, self, self == 2 ? 3 : 2);

			if (down == 0)
				assert_true(source < 2);
			else if (down == 1)
				assert_int_equal(source, 1);
			else
				assert_true(source >= 2);
		}
		assert_int_equal(source_of(P2P_TOPOLOGY_HUB, 6, 0, 4), 4);
		places[down].reachable = false;
	}
	/* a hub at the same location comes first */
	make_places(6);
	places[0].is_hub = places[1].is_hub = true;
	places[1].location = "lisbon";
	for (uint32_t self = 2; self < 6; self++)
	{
		places[self].location = self % 2 == 0 ? "lisbon" : "";
		assert_int_equal(source_of(P2P_TOPOLOGY_HUB, 6, self, self == 2 ? 3 : 2),
						 self % 2 == 0 ? 1 : 0);
	}
}

/* One member at each other location asks the origin, also if members there are down. */
static void
test_topology_locations(void **state)
{
	uint32_t n = 24;

	(void) state;
	make_places(n);
	for (uint32_t i = 0; i < n; i++)
		places[i].location = i < 8 ? "berlin" : i < 16 ? "lisbon" : "tokyo";
	for (uint32_t down = n; down >= 20; down--)
	{
		for (uint32_t origin = 0; origin < 16; origin++)
		{
			uint32_t crossings = 0;

			for (uint32_t self = 0; self < n; self++)
				crossings += places[self].reachable &&
							 strcmp(places[source_of(P2P_TOPOLOGY_MESH, n, self, origin)].location,
									places[self].location) != 0;
			assert_int_equal(crossings, 2);
		}
		places[down - 1].reachable = false;
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_topology_every_path_ends_at_the_origin),
		cmocka_unit_test(test_topology_ring),
		cmocka_unit_test(test_topology_hub),
		cmocka_unit_test(test_topology_locations),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
