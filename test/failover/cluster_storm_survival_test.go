package failover

// checkSurvival kills any node if kevy cluster status exits with 0. Without an operator, each group
// must then take writes and have all its keys. REQUIRES: each group has two nodes.
func (s *clusterStorm) checkSurvival() {
	s.t.Helper()
	if _, failed := s.problems(); failed != nil {
		return
	}
	victim := oneOf(s.dice, s.awake())
	logStep(s.t, "the status exits with 0, and node %s is lost", victim.Name)
	s.score.add("losses after a healthy status")
	victim.Kill()

	for _, slots := range s.present().owners {
		if !slots.Empty() {
			key := "judge" + tagOf(slots.Ranges()[0].First)
			s.mustSend(key, []string{"SET", key, "survived"})
		}
	}
	s.checkKeys("after the loss of node " + victim.Name)

	victim.Start()
	victim.Group().WaitInSync()
	s.rest()
}
