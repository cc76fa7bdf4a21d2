package replgroup

// NeedRoom implements Rounds. Simulated disks take every write.
func (r *fakeRounds) NeedRoom(int) {}
