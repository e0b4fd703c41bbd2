"""The clusters, faults and checks that the tests of the whole product are made of."""
